package pgqueueui

import (
	"errors"
	"net/http"
	"net/url"
	"slices"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// submission is a confirmation form that is shown again instead of being performed. It is zero when the form is first shown.
type submission struct {
	Problem string
	Form    url.Values
	// Stale means that a payload has changed since the form was opened.
	Stale bool
	// Change is what the form's edit would do.
	Change *bulk.PayloadChange
	// Refused has the tasks that the form's edit or copy would not apply to.
	Refused *refused

	status int
}

// Checked returns the state of a checkbox, which is preset unless the form has been submitted. Every form skips duplicates at first.
func (p preview) Checked(name string) bool {
	return p.Form == nil && (name == "skip_duplicates" || slices.Contains(p.preset, name)) || checked(p.Form, name)
}

// askAgain answers an error in the arguments of a submitted form by showing that form again, with the error and the user's input. show
// loads the form's page. Other errors are returned, as is this one if the page no longer has a form.
func (s *Handler) askAgain(r *http.Request, problem error, show func(*http.Request) (view, error)) (view, error) {
	rejected := submission{Problem: s.explainInForm(problem), Form: r.PostForm, status: http.StatusBadRequest}
	if known, ok := errors.AsType[userError](problem); ok {
		rejected.Problem = known.text
	} else if !isWrongInput(problem) {
		return view{}, problem
	}
	v, hasForm, err := rejected.showIn(r, show)
	if err == nil && !hasForm {
		return view{}, problem
	}
	return v, err
}

func isWrongInput(err error) bool {
	return errors.Is(err, pgqueue.ErrInvalidArgument) || errors.Is(err, pgqueue.ErrInvalidKey)
}

// showIn loads a page with show, and fills its form with the submission.
func (u submission) showIn(r *http.Request, show func(*http.Request) (view, error)) (v view, hasForm bool, err error) {
	if v, err = show(r); err != nil {
		return v, false, err
	}
	if d, ok := v.data.(confirmData); ok && d.Count > 0 {
		d.submission = u
		v.data, hasForm = d, true
	} else if d, ok := v.data.(bulkProgress); ok && d.Count > 0 && d.Counted && !d.Started {
		d.submission = u
		v.data, hasForm = d, true
	}
	v.status = u.status
	return v, hasForm, nil
}
