package browser

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
)

// loaded waits until the server has finished its background work for the current page. It detects this by the absence of the element that
// polls every second while the work is running.
func (s *site) loaded() {
	s.t.Helper()
	s.await("the page has loaded", `!document.querySelector('[hx-trigger="every 1s"]')`)
}

// expect fails the test unless the JavaScript expression is true. Unlike await it does not wait, so the page must already have loaded.
func (s *site) expect(what, expression string) {
	s.t.Helper()
	if !eval[bool](s, "Boolean("+expression+")") {
		s.t.Fatalf("want that %s. The page shows:\n%s", what, eval[string](s, `location.href + "\n" + document.querySelector("main").innerText.replace(/\s+/g, " ")`))
	}
}

// clickThrough clicks the element that matches a CSS selector, and waits until the browser has navigated to another page.
func (s *site) clickThrough(selector string) {
	s.t.Helper()
	s.await("the page has "+selector, fmt.Sprintf(`(window.left = true, (e => e && (e.closest("details")?.setAttribute("open", ""), true))(document.querySelector(%q)))`, selector))
	s.click(selector)
	s.await("a click on "+selector+" leads to another page", "!window.left")
}

// submit fills in the form that contains button, clicks the button, and waits for the next page to load. fields maps input names to values.
// A checkbox is checked if its value attribute equals the given value, and unchecked otherwise.
func (s *site) submit(button string, fields map[string]string) {
	s.t.Helper()
	values, err := json.Marshal(fields)
	if err != nil {
		s.t.Fatal(err)
	}
	s.await("the page has "+button, fmt.Sprintf("document.querySelector(%q)", button))
	missing := eval[[]string](s, fmt.Sprintf(`Object.entries(%s ?? {}).filter(([name, value]) => {
		const inputs = document.querySelector(%q).form.querySelectorAll("[name=" + name + "]:not([type=hidden])");
		for (const input of inputs) input.type === "checkbox" ? input.checked = input.value === value : input.value = value;
		return inputs.length === 0;
	}).map(([name]) => name)`, values, button))
	if len(missing) > 0 {
		s.t.Fatalf("the form of %s has no fields %q", button, missing)
	}
	s.clickThrough(button)
	s.loaded()
}

// servedTags collects the opening tags of the links, buttons and forms in a server's responses.
type servedTags struct {
	mu  sync.Mutex
	all map[string]bool
}

func (t *servedTags) tags() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Keys(t.all))
}

func (t *servedTags) collect(next http.Handler) http.Handler {
	t.all = map[string]bool{}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := &copiedResponse{ResponseWriter: w}
		next.ServeHTTP(response, r)
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, tag := range controlTag.FindAllString(response.body.String(), -1) {
			t.all[tag] = true
		}
	})
}

type copiedResponse struct {
	http.ResponseWriter

	body bytes.Buffer
}

func (r *copiedResponse) Write(part []byte) (int, error) {
	r.body.Write(part)
	return r.ResponseWriter.Write(part)
}
