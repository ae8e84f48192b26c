package browser

import "testing"

// The actions on all matches are not offered while the form shows another search than the list.
func TestBrowser_EditedSearch(t *testing.T) {
	s := newSite(t, asOperator)
	s.given("failed", "failed")
	s.given("ready", "ready")
	const offered = `document.querySelector("#with-all a").checkVisibility()`
	s.open("/tasks?status=FAILED")
	s.expect("the actions are offered", offered)
	s.click(`#states [value=READY] + span`)
	s.expect("another state withdraws them", "!"+offered)
	s.shows("The search has changed")
	s.click(`#states [value=READY] + span`)
	s.expect("the old states restore them", offered)
	s.click(`[name=name]`)
	s.press("ready")
	s.expect("another type withdraws them", "!"+offered)
	s.click(`#states [value=READY] + span`)
	s.clickThrough(`#filters [type=submit]`)
	s.clickThrough(`#with-all a[href*="do=discard"]`)
	s.submit(".sure", nil)
	s.wantTrue("the discard", "select array_agg(name::text) = '{ready}' from pgqueue.task where status = 'DISCARDED'")
	s.checkConsoleEmpty()
}

func TestBrowser_ReasonReachesTheSecondStep(t *testing.T) {
	s := newSite(t, asOperator)
	id := s.given("duplicate", "twice")
	for _, path := range []string{"/operate?do=discard&id=" + id, "/sweeps?do=retry&status=FAILED"} {
		s.open(path)
		s.loaded()
		s.click("[name=reason]")
		s.press("sent twice & done")
		s.clickThrough("#only-duplicates")
		s.await("the reason is kept", `document.querySelector("[name=reason]")?.value === "sent twice & done"`)
	}
	s.submit(".sure", nil)
	s.wantAudited("discard", "sent twice & done")
	s.checkConsoleEmpty()
}
