package browser

import (
	"testing"
)

// An operator can resolve each incident within five clicks, starting from the overview page, and the action appears in the audit log.
// Filling in a field counts as one click.
func TestBrowser_Incidents(t *testing.T) {
	s := newSite(t, asOperator)
	incidents := []struct {
		name, fixture, task string
		// clicks holds the selectors to click to get from the overview to the form. If field is not empty, the test enters value in that
		// form field.
		clicks               []string
		field, value         string
		function, resolution string
	}{
		{
			name: "wrong queue", fixture: "ready", task: "mails", clicks: []string{`.findings a[href*="do=change&queue=mails"]`}, field: "new_queue", value: "mail",
			function: "change_tasks", resolution: "select count(*) = 2 from pgqueue.claim(LEASE, '{mail}', 10)",
		}, {
			name: "bad payload", fixture: "retrying", task: "order", clicks: []string{"#by-cause", ".cause", "#do-edit"}, field: "new_payload", value: `{"order": 7}`,
			function: "run_now", resolution: `select payload = '{"order": 7}' from pgqueue.claim(LEASE, '{order}', 10)`,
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
		s.wantTrue(incident.name, s.expand(incident.resolution, "", ""))
		s.clickThrough(`nav a[href="audit"]`)
		s.await(incident.name+" is the newest entry", "/^"+incident.function+".* by "+operator+"/.test(document.querySelector('.entries li').innerText)")
	}

	// The overview's warning about a stuck task links to the task's page. That page shows that the task is stuck, and has a button to force
	// its cancellation.
	s.open("/")
	s.clickThrough(`.findings a[href="tasks/` + id + `"]`)
	s.shows("This task is stuck")
	s.clickThrough("#do-force")
	s.submit(".sure", map[string]string{"reason": "deadlock in the handler"})
	s.wantTrue("the stuck task", s.expand("select status = 'DISCARDED' from pgqueue.task where id = ID", "", id))
	s.await("its page has the action", "/^cancel by "+operator+".*deadlock in the handler/s.test(document.querySelector('.entries li').innerText)")
	s.checkConsoleEmpty()
}

// Q37: the country of 40 addresses is wrong. The operator first chooses to replace whole members, is warned, and merges instead.
func TestBrowser_AddressIncident(t *testing.T) {
	s := newSite(t, asOperator)
	s.exec(`select pgqueue.enqueue('label', jsonb_build_object('order', 9007199254740993,
		'address', jsonb_build_object('street', n || ' High St', 'country', 'UK'))) from generate_series(1, 40) n`)
	s.exec(s.expand("select pgqueue.fail(id, 1, 'unknown country', retry_after => '1 hour') from pgqueue.claim(LEASE, '{default}', 40)",
		"", ""))
	s.open("/")
	for _, selector := range []string{"#by-cause", `.affected a[href^="tasks?"]`, `#with-all a[href*="do=edit"]`} {
		s.clickThrough(selector)
	}
	s.submit(".sure", map[string]string{"merge": `{"address": {"country": "GB"}}`, "top_level": "true"})
	s.shows("The payload of 40 tasks will lose members: address.street (40)")
	s.submit("[name=preview]", map[string]string{"top_level": "false"})
	s.shows("No member will be lost")
	s.await("both payloads are shown",
		`/"UK".*High St.*"GB".*High St.*9007199254740993/s.test(document.querySelector(".compared").innerText)`)
	s.wantTrue("nothing has changed yet", "select count(*) = 40 from pgqueue.task where payload #>> '{address,country}' = 'UK'")
	s.submit(".sure", nil)
	s.shows("Done: 40 changed")
	s.wantTrue("the corrected tasks run", s.expand(`select count(distinct payload #> '{address,street}') = 40
		from pgqueue.claim(LEASE, '{default}', 50) where payload @> '{"order": 9007199254740993, "address": {"country": "GB"}}'`, "", ""))
	s.checkConsoleEmpty()
}
