package pgqueueui

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/pgqueue/pgqueue/internal/ops/limits"
	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// changeLimits saves a resource key's limits, closes the key or reopens it, depending on the form field "do". While a key is closed, no
// task with that key starts. changeLimits then shows the keys page with a confirmation message.
func (s *Handler) changeLimits(r *http.Request) (view, error) {
	d := keysData{Resource: r.PostFormValue("resource")}
	v, err := s.refuseStaleLimits(r, d)
	if err != nil || v.template != "" {
		return v, err
	}
	switch do := r.PostFormValue("do"); do {
	case "save":
		d.Done, err = s.saveLimits(r, d.Resource)
	case "close":
		d.Done, d.NoEffect, err = s.closeKey(r, d.Resource)
	case "open":
		d.Done, d.NoEffect, err = s.reopenKey(r.Context(), d.Resource)
	default:
		err = unknownAction(do)
	}
	if err != nil {
		return view{}, err
	}
	// ScopeWarning checks whether any task has the key. It may have to read all pending tasks, so it gets only part of the request's time.
	// The change to the key is already committed, so an error here is shown only as a warning.
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout/4)
	defer cancel()
	if d.Warning, err = s.client.ScopeWarning(ctx, d.Resource); err != nil {
		d.Warning = "Could not check whether any task has this key: " + s.options.Explain(err)
	}
	return s.showKeys(r, d)
}

// refuseStaleLimits shows the page again if what a form would overwrite has changed since it was opened, and otherwise returns an empty
// view. Closing a key overwrites nothing.
func (s *Handler) refuseStaleLimits(r *http.Request, d keysData) (v view, err error) {
	do := r.PostFormValue("do")
	if !r.PostForm.Has(seenField) || do == "close" {
		return v, nil
	}
	if d.Own, err = s.client.DeclaredScope(r.Context(), d.Resource); err != nil {
		return v, err
	}
	current := d.OwnClosure()
	if do == "save" {
		current, d.Typed = d.OwnLimits(), r.PostForm
	}
	if current == r.PostFormValue(seenField) {
		return v, nil
	}
	d.NoEffect = "Nothing was changed, because the key has changed since this page was opened. It now has " + current + "."
	v, err = s.showKeys(r, d)
	v.status = http.StatusConflict
	return v, err
}

// OwnLimits describes the limits in Own exactly.
func (d keysData) OwnLimits() string {
	capacity, rate := "no capacity of its own", "no rate"
	if d.Own.Capacity != nil {
		capacity = fmt.Sprintf("a capacity of %d", *d.Own.Capacity)
	}
	if d.Own.Rate != nil {
		rate = fmt.Sprintf("a rate of %d per %s", *d.Own.Rate, orZero(d.Own.Per))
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

func (s *Handler) saveLimits(r *http.Request, key string) (done string, err error) {
	capacity, badCapacity := field(r.PostForm, "capacity", parse.Int)
	rate, badRate := field(r.PostForm, "rate", parse.Int)
	per, badPer := field(r.PostForm, "per", parse.Duration)
	if err := cmp.Or(badCapacity, badRate, badPer); err != nil {
		return "", err
	}
	if rate == nil {
		per = nil
	} else if per == nil {
		return "", userError{http.StatusBadRequest, "A rate needs a period, such as 100 per 1m."}
	}
	removed, changed, err := limits.Set(r.Context(), s.client, pgqueue.ScopeOptions{
		Key: key, Capacity: capacity, Rate: rate, Per: per,
		KnownSettings: []string{limits.Capacity, limits.Rate}, // the form shows both, so an empty field removes its limit
	})
	done = "The limits were saved."
	if !changed {
		done = "The action had no effect: the key had these limits already."
	}
	if len(removed) > 0 {
		done += " This removed " + strings.Join(removed, " and ") + "."
	}
	return done, err
}

func (s *Handler) closeKey(r *http.Request, key string) (done, noEffect string, err error) {
	length, err := field(r.PostForm, "duration", parse.Duration)
	if err != nil {
		return "", "", err
	}
	if length == nil || *length <= 0 {
		return "", "", userError{http.StatusBadRequest, "Enter a positive duration, such as 15m."}
	}
	changed, err := limits.Close(r.Context(), s.client, key, *length)
	if !changed {
		return "", "The action had no effect: the key is already closed for longer. Reopen it first.", err
	}
	return "The key was closed.", "", err
}

func (s *Handler) reopenKey(ctx context.Context, key string) (done, noEffect string, err error) {
	changed, err := limits.Close(ctx, s.client, key, 0)
	if !changed {
		return "", "The action had no effect: this key itself was not closed.", err
	}
	return "The key was reopened.", "", err
}

// field parses the named form field with read. It returns nil if the field is blank, and a userError if it is invalid.
func field[T any](form url.Values, name string, read func(string) (T, error)) (*T, error) {
	if strings.TrimSpace(form.Get(name)) == "" {
		return nil, nil
	}
	value, err := read(form.Get(name))
	if err != nil {
		return nil, userError{http.StatusBadRequest, fmt.Sprintf("Invalid value %.100q for %s: %v.", form.Get(name), name, err)}
	}
	return &value, nil
}
