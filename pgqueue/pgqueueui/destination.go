package pgqueueui

import (
	"maps"
	"net/http"
	"net/url"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// checkDestination is a hidden field of the forms that choose a destination. A request without it is performed without a second question.
const checkDestination = "check_destination"

// maxQuestioned limits the tasks whose types are checked, which must happen within requestTimeout.
const maxQuestioned = 50_000

// destinationData is the data of the page that asks again before tasks go where no worker would run them.
type destinationData struct {
	Consequences []bulk.Consequence
	// Form has the submitted fields, which the page sends to Target again.
	Form           url.Values
	Target, Button string
}

// questionDestination returns a page that asks again if the submitted form would strand tasks, and otherwise an empty view.
func (s *Handler) questionDestination(r *http.Request, target string, what action, built bulk.Action, ids []pgqueue.TaskID) (view, error) {
	if !checked(r.PostForm, checkDestination) {
		return view{}, nil
	}
	plan, err := bulk.Prepare(r.Context(), s.client, built, ids[:min(len(ids), maxQuestioned)])
	if err != nil {
		return view{}, err
	}
	d := destinationData{Form: maps.Clone(r.PostForm), Target: target, Button: what.For(len(ids)) + " anyway"}
	if d.Consequences, err = plan.Unserved(r.Context()); len(d.Consequences) == 0 {
		return view{}, err
	}
	d.Form.Del(checkDestination)
	return view{template: "destination", title: "No worker would run these tasks", data: d}, nil
}
