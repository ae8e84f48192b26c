package browser

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/chromedp/chromedp"
)

// readChecks maps each read-only route to a function that compares the route's page with the database. The parameter id is the ID in the
// URL's path, if there is one.
var readChecks = map[string]func(s *site, id string, query url.Values){
	"GET /": func(s *site, _ string, query url.Values) {
		s.showsValue(`select coalesce(min(case when $1 <> '' then queue else name end), 'nothing of that name') from pgqueue.task
			where case when $1 <> '' then queue = $1 else name = coalesce(nullif($2, ''), 'ready') end`, query.Get("queue"), query.Get("type"))
	},
	"GET errors": func(s *site, _ string, query url.Values) {
		s.showsValue("select format('Page %s of 2', coalesce(nullif($1, ''), '1'))", query.Get("page"))
		s.wantTrue("the cause", fmt.Sprintf("exists (select from pgqueue.attempt where error = '%s')", eval[string](s, "document.querySelector('.cause').innerText")))
	},
	"GET halts": func(s *site, _ string, query url.Values) {
		s.lists(".cause", "select task_id from pgqueue.list_halted_sequences(nullif($1, '')::uuid, 50)", query.Get("after"))
	},
	"GET tasks": (*site).showsSearch,
	"GET tasks/ID": func(s *site, id string, _ url.Values) {
		s.showsValue("select format('%s %s', name, status) from pgqueue.task where id = $1", id)
	},
	"GET keys": func(s *site, _ string, query url.Values) {
		switch {
		case query.Get("resource") != "":
			s.showsValue("select format('Resource key %s Capacity %s', key, capacity) from pgqueue.explain_scope($1)", query.Get("resource"))
		case query.Get("name") != "":
			s.showsValue("select format('is held Task %s', task_id) from pgqueue.explain_key($1, nullif($2, ''), nullif($3, '')) limit 1",
				query.Get("name"), query.Get("active"), query.Get("window"))
		default:
			s.showsValue("select format('%s %s', window_key, task_name) from pgqueue.list_windows() limit 1")
		}
	},
	"GET fairness": func(s *site, _ string, query url.Values) {
		s.showsValue("select format('Actions %s %s', coalesce(key, 'No key'), queue) from pgqueue.list_fairness_keys(order_by => nullif($1, ''), key_contains => nullif($2, '')) limit 1",
			query.Get("sort"), query.Get("key"))
	},
	"GET schedules": func(s *site, _ string, _ url.Values) { s.showsValue("select min(name) from pgqueue.schedule") },
	"GET workers":   func(s *site, _ string, _ url.Values) { s.showsValue("select min(worker) from pgqueue.lease") },
	"GET audit": func(s *site, _ string, query url.Values) {
		s.lists(".entries a", `select id from pgqueue.list_audit(nullif($1, ''), nullif($2, ''), nullif($3, '')::timestamptz, nullif($4, '')::uuid, 50)`,
			query.Get("action"), query.Get("actor"), query.Get("since"), query.Get("before"))
	},
	"GET audit/ID": func(s *site, id string, query url.Values) {
		s.showsValue("select 'Audit log / ' || action from pgqueue.list_audit(id => $1)", id)
		s.lists(".chosen a", "select task_id from pgqueue.list_audit_tasks($1, nullif($2, '')::bigint, 50)", id, query.Get("skip"))
	},
	"GET operate": previewsForm, "GET pause": previewsForm, "GET schedule": previewsForm, "GET sweeps": previewsBulk,
}

// previewsForm checks that a button leads to a confirmation form for the same action and target. It does not submit the form, which
// useWritingControls tests separately.
func previewsForm(s *site, _ string, query url.Values) {
	dropStates(query)
	if query.Get("do") == "discard-duplicates" {
		s.previewsDuplicates("'{" + strings.Join(query["id"], ",") + "}'")
		return
	}
	s.expect("it asks for confirmation", "document.querySelector('.sure')")
	sent := s.parse("?" + eval[string](s, "String(new URLSearchParams(new FormData(document.querySelector('.sure').form)))")).Query()
	dropStates(sent)
	for name, values := range query {
		// The form may send fewer values than the query has, because it omits selected tasks to which the action does not apply.
		if !sent.Has(name) || slices.ContainsFunc(sent[name], func(v string) bool { return !slices.Contains(values, v) }) {
			s.t.Errorf("the preview of %s would send %s", query.Encode(), sent.Encode())
		}
	}
	if name := query.Get("queue") + query.Get("type") + query.Get("fairness"); name != "" {
		s.wantTrue("the target", "exists (select from pgqueue.task where '"+name+"' in (queue, name, fairness_key))")
	}
}

// dropStates reduces each "ID:STATE" of a form to the ID.
func dropStates(form url.Values) {
	for i, value := range form["id"] {
		form["id"][i], _, _ = strings.Cut(value, ":")
	}
}

// previewsDuplicates checks that the page offers to discard the duplicates among some tasks. ids is a SQL expression for those tasks.
func (s *site) previewsDuplicates(ids string) {
	s.showsValue("select case count(*) when 0 then 'would have no effect' else format('Discard %s task', count(*)) end " +
		"from pgqueue.list_duplicates(" + ids + ")")
}

var statusWord = regexp.MustCompile(`[A-Z]{4,}`)

// previewsBulk checks that a bulk action's button leads to a confirmation form for that action. The page must show the number of tasks that
// match the search and have one of the statuses that the page lists.
func previewsBulk(s *site, _ string, query url.Values) {
	if query.Get("do") == "discard-duplicates" {
		s.previewsDuplicates("(" + findTasks(query, 10000) + ")")
		return
	}
	s.expect("it asks for confirmation", fmt.Sprintf("document.querySelector('.sure')?.form.dataset.action === %q", query.Get("do")))
	eval[bool](s, "document.querySelector('[name=skip_duplicates]:checked')?.click(), true") // so that a retry counts all matches
	selection := eval[string](s, "document.querySelector('.note code').innerText")
	query["status"] = statusWord.FindAllString(selection, -1)
	if strings.Contains(selection, `signal "*"`) {
		query.Set("signal", "*")
	}
	s.showsValue("select format(' %s task', cardinality((" + findTasks(query, 10000) + ")))")
}

// downloads maps each route that returns a file to a SQL query for the expected JSON values. SEARCH in a query is replaced with the result
// of findTasks.
var downloads = map[string]string{
	"GET tasks/ID/payload": "select jsonb_build_array(payload) from pgqueue.task where name = 'keyed'",
	"GET export":           "select jsonb_agg(e.request order by e.task_id) from (SEARCH) f (ids), pgqueue.export_tasks(f.ids) e",
}

// findTasksArguments maps the search form's fields to the arguments of find_tasks.
var findTasksArguments = map[string]string{
	"name": "task_name", "queue": "queue", "key": "active_key", "resource": "resource_key", "fairness": "fairness_key", "signal": "awaited_signal",
	"sequence": "sequence_key", "error": "error", "error_contains": "error_contains", "cause": "cause", "payload": "payload",
	"payload_contains": "payload_contains", "metadata_contains": "metadata_contains", "discard_reason": "discard_reason",
	"since": "created_from", "until": "created_before", "before": "before", "workflow": "workflow",
}

// findTasks returns a SQL query for the array of task IDs that a search with the given URL parameters must find.
func findTasks(query url.Values, limit int) string {
	arguments := fmt.Sprintf("max_tasks => %d, time_limit => '1 minute'", limit)
	if query.Has("status") {
		arguments += ", statuses => '{" + strings.Join(query["status"], ",") + "}'"
	}
	if query.Get("created") == "over-1h" {
		arguments += ", created_before => now() - interval '1 hour'"
	}
	for field, argument := range findTasksArguments {
		if query.Get(field) != "" {
			arguments += fmt.Sprintf(", %s => '%s'", argument, query.Get(field))
		}
	}
	return "select task_ids from pgqueue.find_tasks(" + arguments + ")"
}

func (s *site) showsSearch(_ string, query url.Values) {
	s.t.Helper()
	s.await("the search has stopped", `!document.querySelector('#further [role=status]')`)
	s.lists("#found .what a", "select unnest(("+findTasks(query, 50)+"))")
}

// showsValue checks that the page's text contains the result of a SQL query. Each run of white space in the page's text counts as one
// space.
func (s *site) showsValue(query string, args ...any) {
	s.t.Helper()
	want := s.text(query, args...)
	s.expect("the page shows "+want, fmt.Sprintf(`document.querySelector('main').innerText.replace(/\s+/g, ' ').includes(%q)`, want))
}

// lists checks that the links that match a CSS selector end in the IDs that a SQL query returns, in the same order.
func (s *site) lists(selector, query string, args ...any) {
	s.t.Helper()
	want := s.text("select coalesce(string_agg(id::text, ' '), '') from ("+query+") q (id)", args...)
	if got := eval[string](s, fmt.Sprintf("[...document.querySelectorAll(%q)].map((a) => a.href.slice(-36)).join(' ')", selector)); got != want {
		s.t.Errorf("%s lists\n%s\nwant\n%s", eval[string](s, "location.href"), got, want)
	}
}

// checkPage compares the current page with the database, using the function that readChecks has for route. address is the page's URL.
func (s *site) checkPage(route string, address *url.URL) {
	s.t.Helper()
	readChecks[route](s, address.Path[strings.LastIndex(address.Path, "/")+1:], address.Query())
}

func (s *site) parse(address string) *url.URL {
	s.t.Helper()
	parsed, err := url.Parse(address)
	if err != nil {
		s.t.Fatal(err)
	}
	return parsed
}

// useReadingControls uses the read-only controls in s.pending, and those on the pages that they lead to. It checks that none of them
// changes the database.
func (s *survey) useReadingControls() {
	const fingerprint = `select md5(string_agg(t::text, '' order by id)) || (select count(*) from pgqueue.list_audit(max_entries => 1000)) from pgqueue.task t`
	before := s.text(fingerprint)
	for len(s.pending) > 0 {
		c := s.pending[0]
		s.pending = s.pending[1:]
		if c.URL != "" || searches[c.Kind] == nil {
			s.step(c.Kind, func() { s.used[c.Kind] = s.useReading(c) })
		}
	}
	if s.text(fingerprint) != before {
		s.t.Error("a reading control has changed the database")
	}
}

// useReading uses a read-only control and checks the result. It returns false if no check exists for the control.
func (s *survey) useReading(c control) bool {
	switch {
	case c.Kind == "script: updates":
		// Skip the live updates button. Testing it takes seconds, and TestBrowser_Live covers it.
	case c.Route == "anchor":
		s.visit(c.Page)
		eval[bool](s.site, fmt.Sprintf("[...document.links].find((a) => a.href === %q).click(), true", c.URL))
		s.await("the target has the focus", fmt.Sprintf("document.activeElement.id === %q", s.parse(c.URL).Fragment))
	case downloads[c.Route] != "":
		s.download(c)
	case readChecks[c.Route] == nil:
		return false
	case c.URL != "":
		s.visit(c.URL)
		s.checkPage(c.Route, s.parse(c.URL))
	default:
		s.visit(c.Page)
		if slices.Contains(c.Fields, "id") {
			s.click("#all")
			s.used[c.Kind+" id"] = true
		}
		s.use(c.Kind, nil)
		s.checkPage(c.Route, s.parse(eval[string](s.site, "location.href")))
	}
	return true
}

func (s *survey) download(c control) {
	fetch := fmt.Sprintf(`fetch(%q).then((r) => r.text()).then((text) => '[' + text.split('\n').filter(Boolean).join() + ']')`, c.URL)
	got, err := chromedp.Run(s.tab, chromedp.Evaluate[string](fetch, chromedp.EvalAwaitPromise))
	if err != nil {
		s.t.Fatal(err)
	}
	want := strings.Replace(downloads[c.Route], "SEARCH", findTasks(s.parse(c.URL).Query(), 10000), 1)
	if s.text("select (("+want+") is not distinct from $1::jsonb)::text", json.RawMessage(got)) != "true" {
		s.t.Errorf("%s returns %.300s", c.URL, got)
	}
}

// searches maps the control.Kind of each search form to the field values to submit. Each inner map is one search, with a different filter.
var searches = map[string][]map[string]string{
	"overview: GET /":        {{"queue": "old 7"}},
	"keys: GET keys":         {{"name": "keyed", "active": "k"}, {"name": "keyed", "window": "w"}, {"resource": "api"}},
	"fairness: GET fairness": {{"key": "DELAYED"}},
	"audit: GET audit":       {{"action": "discard"}, {"actor": "nobody"}, {"since": "2100-01-01"}},
	"tasks: GET tasks": {
		{"status": "FAILED"}, {"name": "keyed"}, {"queue": "keyed"}, {"key": "k"}, {"resource": "api"}, {"fairness": "ready"}, {"signal": "paid"},
		{"sequence": "s"}, {"error_contains": "DECLINED"}, {"payload": "order"}, {"payload_contains": `{"order": "7"}`},
		{"metadata_contains": `{"m": 1}`}, {"discard_reason": "expired"}, {"since": "2100-01-01"}, {"until": "2001-01-01"}, {"created": "over-1h"},
	},
}

// checkSearchLinks checks the links for exporting and for bulk actions on a page of search results. Each link must have the same filter
// parameters as the search, which are given in query.
func (s *survey) checkSearchLinks(query url.Values) {
	s.t.Helper()
	links := eval[[]string](s.site, "[...document.querySelectorAll('#with-all a')].map((a) => a.href)")
	if len(links) == 0 {
		s.expect("only an empty search has no links", "!document.querySelector('#found .what')")
	}
	for _, link := range links {
		address := s.parse(link)
		filter := address.Query()
		filter.Del("do")
		if filter.Encode() != query.Encode() {
			s.t.Errorf("the results of %s have a link to %s", query.Encode(), link)
		}
		if strings.HasSuffix(address.Path, "/export") {
			s.download(control{Route: "GET export", URL: link})
		}
	}
}

func (s *survey) useSearches() {
	for _, kind := range slices.Sorted(maps.Keys(searches)) {
		route := s.found[kind].Route
		s.visit("/" + strings.Trim(strings.TrimPrefix(route, "GET "), "/"))
		for _, fields := range searches[kind] {
			query := url.Values{}
			for name, value := range fields {
				query.Set(name, value)
			}
			eval[bool](s.site, "document.querySelectorAll('form:not([method]) [name]').forEach((e) => e.type === 'checkbox' ? e.checked = false : e.value = ''), true")
			s.use(kind, fields)
			readChecks[route](s.site, "", query)
			if route == "GET tasks" {
				s.checkSearchLinks(query)
			}
		}
	}

	// The search form shows the fields "error" and "cause" only if they are in the URL. So first open the page with a dummy value for the
	// field.
	const kind = "tasks: GET tasks"
	for field, value := range map[string]string{"error": "card declined", "cause": s.text("select min(cause) from pgqueue.list_causes()")} {
		s.visit("/tasks?" + field + "=000000000000")
		s.use(kind, map[string]string{field: value})
		s.showsSearch("", url.Values{field: {value}})
		s.checkSearchLinks(url.Values{field: {value}})
	}
	s.visit("/tasks")
	s.use(kind, map[string]string{"order": "due"})
	s.lists("#found .what a", "select id from pgqueue.task where claimable order by run_after, id limit 50")
	s.checkSearchLinks(url.Values{"status": {"READY"}})
	id := s.text("select max(id::text) from pgqueue.task")
	s.visit("/tasks")
	s.use(kind, map[string]string{"workflow": id})
	s.showsSearch("", url.Values{"workflow": {id}})
	s.checkSearchLinks(url.Values{"workflow": {id}})
	s.use(kind, map[string]string{"id": id})
	readChecks["GET tasks/ID"](s.site, id, nil)
}
