package browser

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

const operator = "ada"

var asOperator = pgqueueui.Options{Identify: func(*http.Request) (pgqueueui.User, error) {
	return pgqueueui.User{Name: operator, AllowWrite: true}, nil
}}

// control is a link or a button on a page.
type control struct {
	// Kind identifies a control regardless of its data, so the links to two different tasks have the same Kind. It consists of the page's
	// name, the Route, the names of the request's parameters and the action, if any. Examples are "overview: GET tasks?queue&status" and
	// "confirm: POST operate retry".
	Kind string
	// Route is the method and path of the control's request. URL is the target of a link, and is empty for a button.
	Route, URL string
	// Fields are the inputs of a button's form that the user can edit.
	Fields []string
	// Page is the URL of the page on which the control was found.
	Page string
}

// findControls is JavaScript that describes each link and button on the page, as an object with the fields of the type control. It also
// stores each element's Kind in its data-kind attribute, and configures htmx to keep that attribute during live updates.
const findControls = `htmx.config.morphIgnore.push("data-kind"), [...document.querySelectorAll("a[href], button")].map((e) => {
	const form = e.form, link = e.matches("a");
	if (!link && !form) return e.dataset.kind = "script: " + e.id, {Kind: e.dataset.kind, Route: "script", Page: location.href};
	const url = new URL(link ? e.getAttribute("href") : form.getAttribute("action"), document.baseURI);
	if (e.closest(".periods")) url.hash = ""; // these links load another page
	const path = url.pathname.slice(new URL(document.baseURI).pathname.length).replace(/\/[\w-]{26,}/, "/ID") || "/";
	const Route = url.hash ? "anchor" : (link ? "GET" : (form.getAttribute("method") ?? "get").toUpperCase()) + " " + path;
	const sent = link ? url.searchParams : new FormData(form, e);
	const names = link ? [...new Set(sent.keys())] : [...form.querySelectorAll("[type=hidden]")].map((i) => i.name).filter((n) => n !== "id");
	const place = e.closest("main") ? document.body.dataset.page : "layout";
	// These links carry the current search's parameters, so leave the parameters out of Kind. useSearches checks the links for each filter.
	const repeatsSearch = e.closest("#with-all") || ["bulk", "confirm", "operated"].includes(place) && path === "tasks";
	const query = url.hash || repeatsSearch ? ""
		: names.filter((n) => !["do", "check_destination", "seen", "accepted", "search"].includes(n)).sort().join("&");
	e.dataset.kind = [place + ":", Route + (query && "?" + query), !url.hash && (sent.get("do") ?? form?.dataset.action)].filter(Boolean).join(" ");
	const Fields = link ? [] : [...new Set([...form.querySelectorAll("[name]:not(button, [type=hidden])")].map((i) => i.name))];
	return {Kind: e.dataset.kind, Route, URL: link ? url.href : "", Fields, Page: location.href};
})`

// survey keeps track of the controls that have been found and used.
type survey struct {
	*site

	found map[string]control
	// pending holds the read-only controls that have been found but not yet used.
	pending []control
	// used is the set of controls and form fields that have been used. A control's map key is its Kind. A filled field's map key is its
	// control's Kind, a space and the field's name.
	used map[string]bool
}

// scan adds the current page's controls to s.found, and the new read-only ones to s.pending.
func (s *survey) scan() {
	s.t.Helper()
	for _, c := range eval[[]control](s.site, findControls) {
		known, seen := s.found[c.Kind]
		if !seen && !strings.HasPrefix(c.Route, "POST") {
			s.pending = append(s.pending, c)
		}
		c.Fields = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Fields, known.Fields))))
		s.found[c.Kind] = c
	}
}

// step runs a check as a subtest, so that the survey continues if it fails.
func (s *survey) step(name string, check func()) {
	parent := s.t
	defer func() { s.t = parent }()
	parent.Run(name, func(t *testing.T) {
		s.t = t
		check()
	})
}

func (s *survey) visit(address string) {
	s.t.Helper()
	s.open(strings.TrimPrefix(address, s.url))
	s.loaded()
	s.scan()
}

// use finds the button with the given control.Kind, fills in the given fields of its form and clicks it. It records the button and the
// fields in s.used, and scans the resulting page for more controls.
func (s *survey) use(kind string, fields map[string]string) {
	s.t.Helper()
	button := fmt.Sprintf("[data-kind=%q]", kind)
	s.expect("the page has "+kind, fmt.Sprintf("document.querySelector(%q)", button))
	s.submit(button, fields)
	s.used[kind] = true
	for name := range fields {
		s.used[kind+" "+name] = true
	}
	s.scan()
}

// TestBrowser_EveryControl finds the controls (links and buttons) on all pages, and uses one control of each kind (see control.Kind). For a
// read-only control, it compares the resulting page with the database. For a control that writes, it checks the change in the database.
// The test fails if a control or form field has no check, or if a template contains a control that no page has shown.
func TestBrowser_EveryControl(t *testing.T) {
	s := &survey{site: newSite(t, asOperator), found: map[string]control{}, used: map[string]bool{}}
	for _, path := range s.populate() {
		s.visit(path)
	}
	s.useReadingControls()
	s.step("searches", s.useSearches)
	s.useWritingControls()
	s.useReadingControls() // the result pages of the write actions have more read-only controls
	for _, kind := range slices.Sorted(maps.Keys(s.found)) {
		if !s.used[kind] {
			t.Errorf("no check uses the control %q on %s", kind, s.found[kind].Page)
			continue
		}
		for _, field := range s.found[kind].Fields {
			if !s.used[kind+" "+field] {
				t.Errorf("no check fills the field %s of %q", field, kind)
			}
		}
	}
	s.templatesWereShown()
	s.checkConsoleEmpty()
	t.Logf("used %d kinds of controls", len(s.found))
}

var (
	controlTag = regexp.MustCompile(`<(?:a|button|form)\b(?:\{\{.*?\}\}|[^>])*>`)
	// unpredictable matches an HTML tag in a template from its first {{if}} onward. The output of that part depends on the template's data.
	// expression matches a single template action, such as {{.Name}}.
	unpredictable, expression = regexp.MustCompile(`\{\{if .*`), regexp.MustCompile(`\{\{.*?\}\}`)
)

// templatesWereShown fails the test for each link, button or form that is in a template but appeared in no HTTP response. Such a failure
// usually means that populate must create the data that makes the control appear.
func (s *survey) templatesWereShown() {
	files, err := filepath.Glob("../../pgqueue/pgqueueui/templates/*.html")
	if err != nil || len(files) == 0 {
		s.t.Fatalf("found the templates %q: %v", files, err)
	}
	shown := s.served.tags()
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			s.t.Fatal(err)
		}
		for line := range strings.Lines(string(source)) {
			if strings.Contains(line, "{{if .SignOut}}") {
				continue // the sign-out form appears only with a token; TestBrowser_LinkFromElsewhere tests it
			}
			if strings.Contains(line, "{{with .CountURL}}") {
				continue // this link appears only with a large backlog; TestBrowser_CountAll tests it
			}
			for _, tag := range controlTag.FindAllString(line, -1) {
				literals := expression.Split(unpredictable.ReplaceAllString(tag, ""), -1)
				for i := range literals {
					literals[i] = regexp.QuoteMeta(literals[i])
				}
				if !slices.ContainsFunc(shown, regexp.MustCompile("^"+strings.Join(literals, `[^"]*`)).MatchString) {
					s.t.Errorf("no page has shown %s of %s", tag, filepath.Base(file))
				}
			}
		}
	}
}

// populate creates the data needed for every control of the web UI to appear. It returns the paths of the pages from which the survey
// starts looking for controls.
func (s *survey) populate() (paths []string) {
	// Create more queues, failure causes, tasks and audit entries than fit on one page, so that the paging links appear.
	s.exec("select pgqueue.enqueue('old', queue => 'old ' || i) from generate_series(1, 201) i")
	s.exec("select pgqueue.discard(id) from pgqueue.task")
	s.halt(51)
	s.exec("select pgqueue.set_fairness_weight('tenant:' || i, 2) from generate_series(1, 51) i")
	s.exec("select pgqueue.enqueue('call', queue => 'mail', max_attempts => 1) from generate_series(1, 26)")
	s.exec(s.expand("select pgqueue.fail(id, 1, 'HTTP ' || 499 + row_number() over ()) from pgqueue.claim(LEASE, '{mail}', 26)", "", ""))
	s.exec("select pgqueue.enqueue('call', queue => 'mail', expires_after => '1 hour')") // it expires before its retry
	s.exec(s.expand("select pgqueue.fail(id, 1, 'HTTP 500', retry_after => '2 hours') from pgqueue.claim(LEASE, '{mail}', 1)", "", ""))
	s.exec(`select pgqueue.enqueue('code', expires_at => '2000-01-01'), pgqueue.declare_scope('api', 1), pgqueue.close_scope('shut:*', delay => '1 hour'),
		pgqueue.declare_schedule('daily', '{"task_name": "report"}', '@daily'), pgqueue.declare_schedule('weekly', '{"task_name": "report"}', '@weekly')`)
	s.exec("select pgqueue.run_schedule_now('daily'), pgqueue.pause_schedule('weekly'), pgqueue.wake_step()")
	s.exec("update pgqueue.schedule set next_at = now(), due_at = now() where name = 'daily'")
	s.exec("select pgqueue.run_schedules()")
	s.exec(`select pgqueue.enqueue('keyed', jsonb_build_object('text', repeat('x', 20000)), queue => 'keyed', active_key => 'k', window_key => 'w',
		window_length => '1 hour', resource_keys => '{api}', metadata => '{"m": 1}', sequence_key => 's')`)
	s.exec("select pgqueue.enqueue('follower', queue => 'keyed', sequence_key => 's')")
	s.exec(s.expand("select pgqueue.claim(LEASE, '{keyed}', 1)", "", ""))
	for _, state := range slices.Sorted(maps.Keys(fixtures)) {
		s.given(state, state)
	}
	s.exec(s.expand(`select pgqueue.spawn_children(ID, 1, 'parts', '[{"task_name": "part"}]')`, "", s.given("running", "parent")))
	s.exec(s.expand(`select pgqueue.copy_task(ID, '2', discard_original => true)`, "", s.given("ready", "original")))
	s.given("ready", "paused")
	s.exec("select pgqueue.pause_queue('old 1')") // has no waiting tasks, so it is not a finding
	s.exec("select pgqueue.pause_queue('paused'), pgqueue.pause_tasks(task_name => 'paused'), pgqueue.pause_tasks(fairness_key => 'paused')")
	for id := range strings.SplitSeq(s.text("select string_agg(id, ' ') from (select max(id::text) as id from pgqueue.task where name not in ('old', 'call') group by name) t"), " ") {
		paths = append(paths, "/tasks/"+id)
	}
	return append(paths, "/", "/tasks", "/audit/"+s.text("select id::text from pgqueue.list_audit('discard') where count = 201"), "/?type=paused", "/?queue=mail",
		"/keys?resource=shut:1", "/keys?resource=api+")
}
