package pgqueueui

// This file keeps an action from applying to a payload, or removing a part of one, that the operator has not seen. It also tells beforehand
// which tasks will refuse an edit or a copy.

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Hidden fields of the confirmation forms. A request without them is performed without these checks.
const (
	// seenField has "ID:hash" for each task.
	seenField = "seen"
	// acceptedField is empty, or the digest of the edit whose losses and refusals the form has shown.
	acceptedField = "accepted"
)

// seenValues returns the values of seenField. Hidden payloads have none, because a hash would confirm a guess.
func (s *Handler) seenValues(seen bulk.Seen) (values []string) {
	if s.options.HidePayloads {
		return nil
	}
	for id, hash := range seen {
		values = append(values, fmt.Sprintf("%s:%x", id, hash))
	}
	slices.Sort(values)
	return values
}

// seenIn reads seenField.
func (s *Handler) seenIn(form url.Values) (bulk.Seen, error) {
	if s.options.HidePayloads && form.Has(seenField) {
		return nil, errHidden
	}
	seen := bulk.Seen{}
	for _, value := range form[seenField] {
		idText, hashText, _ := strings.Cut(value, ":")
		id, err := taskID(idText)
		if err != nil {
			return nil, err
		}
		if seen[id], err = hex.DecodeString(hashText); err != nil || len(seen[id]) != sha256.Size {
			return nil, userError{http.StatusBadRequest, "The form is damaged. Open it again."}
		}
	}
	return seen, nil
}

// Seen returns the values of seenField. A form that is shown again keeps its old ones, unless it reports that they are out of date.
func (p preview) Seen() []string {
	if p.Form.Has(seenField) && !p.Stale {
		return p.Form[seenField]
	}
	return p.seen
}

// Accepted returns the value of acceptedField.
func (u submission) Accepted() string {
	if u.Refused == nil && (u.Change == nil || u.Change.Losing == 0) {
		return ""
	}
	return editDigest(u.Form)
}

// editDigest identifies the edit in a form. It ignores what a text area does not preserve.
func editDigest(form url.Values) string {
	sum := sha256.New()
	for _, name := range []string{"new_payload", "patch", "merge", "top_level"} {
		fmt.Fprintf(sum, "%q", strings.Fields(form.Get(name)))
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// review returns nil if a submitted form may be performed. The form must be shown again if a payload in seen has changed, if the operator
// has asked for a preview, or if it has not shown yet that its edit removes members or will be refused.
func (s *Handler) review(r *http.Request, built bulk.Action, ids []pgqueue.TaskID, seen bulk.Seen) (*submission, error) {
	changed, err := seen.Changed(r.Context(), s.client, ids)
	if err != nil {
		return nil, err
	}
	u := &submission{Form: r.PostForm, Stale: len(changed) > 0, status: http.StatusOK}
	if u.Stale {
		u.status = http.StatusConflict
		u.Problem = "The payload of " + tasksText(len(changed)) + " has changed since this form was opened. Check it, and submit again."
	}
	again := u.Stale || checked(u.Form, "preview")
	if again || u.Form.Has(acceptedField) && u.Form.Get(acceptedField) != editDigest(u.Form) {
		// Reading the payloads of a large selection can take longer than requestTimeout.
		if u.Change, err = built.PayloadChange(s.background.ctx, s.client, ids); err != nil {
			return nil, err
		}
		if u.Form.Has(acceptedField) {
			if u.Refused, err = s.rehearse(r.Context(), built, ids); err != nil {
				return nil, err
			}
		}
	}
	if !again && u.Accepted() == "" {
		return nil, nil
	}
	return u, nil
}

// maxRehearsed limits the tasks on which an edit or a copy is tried out.
const maxRehearsed = 1000

// refused describes the tasks that an action with its final arguments would leave as they are.
type refused struct {
	Count   int
	Reasons map[string]int
	// Sample is the number of tasks that were checked, if those are not all.
	Sample int
	// All means that the action would change no task.
	All bool
}

// rehearse returns nil if no task would be refused. It ignores duplicates, which the form has reported, and tasks in other statuses.
func (s *Handler) rehearse(ctx context.Context, built bulk.Action, ids []pgqueue.TaskID) (*refused, error) {
	r := &refused{Reasons: map[string]int{}}
	if len(ids) > maxRehearsed {
		ids, r.Sample = ids[:maxRehearsed], maxRehearsed
	}
	plan, err := bulk.Prepare(ctx, s.client, built, ids)
	if err != nil {
		return nil, err
	}
	found, err := plan.Preview(ctx, len(ids), nil)
	for i, t := range found.UnfitExamples {
		if plan.SkipReason(t.ID) == "" && slices.Contains(built.From, t.Status) {
			r.Count++
			r.Reasons[found.ExampleReasons[i]]++
		}
	}
	if r.Count == 0 {
		return nil, err
	}
	r.All = found.Fit == 0 && r.Sample == 0
	return r, err
}

// Before returns the example's payload, for display.
func (u submission) Before() string { return indented(u.Change.Before) }

// After returns the example's edited payload, for display.
func (u submission) After() string { return indented(u.Change.After) }
