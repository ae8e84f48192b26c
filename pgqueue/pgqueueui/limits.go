package pgqueueui

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/pgqueue/pgqueue/internal/ops/limits"
	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// changeLimits saves a resource key's limits, closes the key or reopens it, depending on the form field "do". While a key is closed, no
// task with that key starts. changeLimits then redirects to the key's page, whose query parameters report the result.
func (s *Handler) changeLimits(r *http.Request) (view, error) {
	key := r.PostForm.Get("resource")
	result, err := s.applyLimits(r, key)
	if err != nil {
		return s.showAgain(r, s.keys, err)
	}
	result.Set("resource", key)
	return view{location: "keys?" + result.Encode()}, nil
}

func (s *Handler) applyLimits(r *http.Request, key string) (result url.Values, err error) {
	if err := s.refuseStaleLimits(r, key); err != nil {
		return nil, err
	}
	switch do := r.PostForm.Get("do"); do {
	case "save":
		return s.saveLimits(r, key)
	case "close":
		return s.closeKey(r, key)
	case "open":
		changed, err := limits.Close(r.Context(), s.client, key, 0)
		return limitsResult(changed, "open"), err
	default:
		return nil, unknownAction(do)
	}
}

// limitsResult returns the query parameters that report a change. what is a key of both limitsMessages and unchangedReasons.
func limitsResult(changed bool, what string) url.Values {
	if !changed {
		return url.Values{unchanged: {what}}
	}
	return url.Values{"done": {what}}
}

var limitsMessages = map[string]string{"limits": "The limits were saved.", "closed": "The key was closed.", "open": "The key was reopened."}

// removedLimit matches what limits.Set says about a removed limit, so that a link cannot put other words on the page.
var removedLimit = regexp.MustCompile(`^the (capacity of \d+|rate of \d+ in (\d[\d.]*\pL{1,2})+)$`)

// limitsDone returns the message for the change that a query reports, or "".
func limitsDone(query url.Values) string {
	done := limitsMessages[query.Get("done")]
	if removed := slices.DeleteFunc(query["removed"], func(text string) bool { return !removedLimit.MatchString(text) }); len(removed) > 0 {
		done += " This removed " + strings.Join(removed, " and ") + "."
	}
	return done
}

// refuseStaleLimits returns an error if what a form would overwrite has changed since it was opened. Closing a key overwrites nothing.
func (s *Handler) refuseStaleLimits(r *http.Request, key string) error {
	do := r.PostForm.Get("do")
	if !r.PostForm.Has(seenField) || do == "close" {
		return nil
	}
	own, err := s.client.DeclaredScope(r.Context(), key)
	if err != nil {
		return err
	}
	current := keysData{Own: own}.OwnClosure()
	if do == "save" {
		current = keysData{Own: own}.OwnLimits()
	}
	if current == r.PostForm.Get(seenField) {
		return nil
	}
	return userError{http.StatusConflict, "Nothing was changed, because the key has changed since this page was opened. It now has " + current + "."}
}

// OwnLimits describes the limits in Own exactly.
func (d keysData) OwnLimits() string {
	capacity, rate := "no capacity of its own", "no rate"
	if d.Own.Capacity != nil {
		capacity = fmt.Sprintf("a capacity of %d", *d.Own.Capacity)
	}
	if d.Own.Rate != nil {
		rate = fmt.Sprintf("a rate of %d per %s", *d.Own.Rate, parse.FormatDuration(orZero(d.Own.Per)))
	}
	return capacity + " and " + rate
}

// OwnClosure describes until when the key itself is closed.
func (d keysData) OwnClosure() string {
	if d.Own.ClosedUntil == nil {
		return "no closure"
	}
	return "a closure until " + d.Own.ClosedUntil.UTC().Format(time.RFC3339)
}

func (s *Handler) saveLimits(r *http.Request, key string) (url.Values, error) {
	capacity, badCapacity := field(r.PostForm, "capacity", parse.Int)
	rate, badRate := field(r.PostForm, "rate", parse.Int)
	per, badPer := field(r.PostForm, "per", parse.Duration)
	if err := cmp.Or(badCapacity, badRate, badPer); err != nil {
		return nil, err
	}
	if rate == nil {
		per = nil
	} else if per == nil {
		return nil, userError{http.StatusBadRequest, "A rate needs a period, such as 100 per 1m."}
	}
	removed, changed, err := limits.Set(r.Context(), s.client, pgqueue.ScopeOptions{
		Key: key, Capacity: capacity, Rate: rate, Per: per,
		KnownSettings: []string{limits.Capacity, limits.Rate}, // the form shows both, so an empty field removes its limit
	})
	result := limitsResult(changed, "limits")
	result["removed"] = removed
	return result, err
}

func (s *Handler) closeKey(r *http.Request, key string) (url.Values, error) {
	length, err := field(r.PostForm, "duration", parse.Duration)
	if err != nil {
		return nil, err
	}
	if length == nil || *length <= 0 {
		return nil, userError{http.StatusBadRequest, "Enter a positive duration, such as 15m."}
	}
	changed, err := limits.Close(r.Context(), s.client, key, *length)
	return limitsResult(changed, "closed"), err
}

// field parses the named form field with read. It returns nil if the field is blank, and a userError if it is invalid.
func field[T any](form url.Values, name string, read func(string) (T, error)) (*T, error) {
	if strings.TrimSpace(form.Get(name)) == "" {
		return nil, nil
	}
	value, err := read(form.Get(name))
	if err != nil {
		return nil, userError{http.StatusBadRequest, fmt.Sprintf("Invalid value %.100q for %s: %v.", form.Get(name), labelOf(name), err)}
	}
	return &value, nil
}
