package pgqueueui

// This file helps the user on from input that is wrong or finds nothing.

import (
	"net/http"
	"net/url"
	"strings"
)

// withProblem returns form, a page that shows the user's input, with the error that this input caused. If the error has another cause, such
// as an outage, it returns the error instead.
func (s *Handler) withProblem(form view, err error) (view, error) {
	if err == nil {
		return form, nil
	}
	form.status, form.problem = s.describe(err)
	if form.status == http.StatusServiceUnavailable || form.status == http.StatusForbidden {
		return view{}, err
	}
	return form, nil
}

// showAgain is withProblem for a form that the function show loads. If that fails too, the result is still the original error.
func (s *Handler) showAgain(r *http.Request, show func(*http.Request) (view, error), problem error) (view, error) {
	if _, err := s.withProblem(view{}, problem); err == nil {
		if form, err := show(r); err == nil && form.template != "" {
			return s.withProblem(form, problem)
		}
	}
	return view{}, problem
}

// exactFields are the search fields in which a space at either end counts.
var exactFields = []string{
	"name", "type", "queue", "key", "active", "window", "resource", "fairness", "signal", "sequence", "error_contains", "actor",
}

// trimmed is the query parameter that makes a page say that spaces were removed from its search.
const trimmed = "trimmed"

// searchPage is like Handler.page, but for a page with a search form. A space at either end of a value was most likely pasted by accident,
// but a name or key can have one. So the search runs as it is first. If it finds nothing, it is repeated without those spaces, and
// otherwise the page links to that search.
func (s *Handler) searchPage(load func(*http.Request) (view, error)) http.Handler {
	return s.page(func(r *http.Request) (view, error) {
		v, err := load(r)
		query, padded := trimValues(r.URL.Query())
		if err != nil || !padded || r.Header.Get("Hx-Request") != "" {
			return v, err
		}
		address := strings.TrimPrefix(r.URL.Path, "/") + "?" + query.Encode()
		if v.foundNothing {
			return view{location: address + "&" + trimmed}, nil
		}
		v.withoutSpaces = "./" + address
		return v, nil
	})
}

// trimValues removes the white space around the values of exactFields, and reports whether there was any.
func trimValues(query url.Values) (_ url.Values, padded bool) {
	for _, name := range exactFields {
		if value := strings.TrimSpace(query.Get(name)); value != query.Get(name) {
			query.Set(name, value)
			padded = true
		}
	}
	return query, padded
}
