package browser

import (
	"testing"
)

// Each incident is resolved within five clicks of the overview, and appears in the audit log. Typing needs a click in the field, so it
// counts as one.
func TestBrowser_Incidents(t *testing.T) {
	s := newSite(t, asOperator)
	incidents := []struct {
		name, fixture, task string
		// clicks lead to the form. Its field, if any, gets the value.
		clicks               []string
		field, value         string
		function, resolution string
	}{
		{
			name: "wrong queue", fixture: "ready", task: "mails", clicks: []string{`.findings a[href*="do=change&queue=mails"]`}, field: "new_queue", value: "mail",
			function: "change_tasks", resolution: "select count(*) = 2 from pgqueue.claim(LEASE, '{mail}', 10)",
		}, {
			name: "bad payload", fixture: "retrying", task: "order", clicks: []string{"#by-cause", ".cause", "#do-copy"}, field: "new_payload", value: `{"order": 7}`,
			function: "copy_task", resolution: `select payload = '{"order": 7}' from pgqueue.claim(LEASE, '{order}', 10)`,
		}, {
			name: "tenant flood", fixture: "ready", task: "tenant:13", clicks: []string{`nav a[href="fairness"]`, `a[href*="do=pause&fairness=tenant"]`},
			function: "pause_tasks", resolution: "select count(*) = 0 from pgqueue.claim(LEASE, '{tenant:13}', 10)",
		}, {
			name: "missing signal", fixture: "waiting", task: "invoice", clicks: []string{`a[href$="queue=invoice&status=BLOCKED"]`, ".what a", "#do-signal"},
			field: "value", value: "true",
			function: "send_signal", resolution: "select (pgqueue.await_signal(id, lease_number, 'paid', '1 hour')).value = 'true' from pgqueue.claim(LEASE, '{invoice}', 10)",
		},
	}
	for _, incident := range incidents {
		s.given(incident.fixture, incident.task)
		s.given(incident.fixture, incident.task)
	}
	id := s.given("stuck", "hung")
	for _, incident := range incidents {
		s.open("/")
		for _, selector := range incident.clicks {
			s.clickThrough(selector)
		}
		clicks, fields := len(incident.clicks)+1, map[string]string{}
		if incident.field != "" {
			clicks++
			fields[incident.field] = incident.value
		}
		s.submit(".sure", fields)
		if clicks > 5 {
			t.Errorf("%s takes %d clicks", incident.name, clicks)
		}
		s.holds(incident.name, s.expand(incident.resolution, "", ""))
		s.clickThrough(`nav a[href="audit"]`)
		s.await(incident.name+" is the newest entry", "/^"+incident.function+".* by "+operator+"/.test(document.querySelector('.entries li').innerText)")
	}

	// A stuck task's finding leads to its page, which says so and ends it.
	s.open("/")
	s.clickThrough(`.findings a[href="tasks/` + id + `"]`)
	s.shows("This task is stuck")
	s.clickThrough("#do-force")
	s.submit(".sure", map[string]string{"reason": "deadlock in the handler"})
	s.holds("the stuck task", s.expand("select status = 'DISCARDED' from pgqueue.task where id = ID", "", id))
	s.await("its page has the action", "/^cancel by "+operator+".*deadlock in the handler/s.test(document.querySelector('.entries li').innerText)")
	s.noComplaints()
}
