package pgqueueui

import (
	"cmp"
	"errors"
	"strings"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// labels has the label of each form field or SQL argument that a message can name.
var labels = map[string]string{
	"queue": "Queue", "priority": "Priority", "delay": "Start", "run_after": "Start", "max_attempts": "Maximum attempts",
	"spread": "Spread over", "payload": "Payload", "patch": "Members to change", "merge_patch": "Members to change",
	"value": "Value",
}

// labelOf returns the name by which the user knows a field.
func labelOf(name string) string { return cmp.Or(labels[name], name) }

// explainInForm is Options.Explain for an error of an action on tasks. It names the form's fields instead of SQL arguments.
func (s *Handler) explainInForm(err error) string {
	if rejection, ok := errors.AsType[*pgqueue.Error](err); ok && isWrongInput(err) {
		if strings.HasPrefix(rejection.Message, "nothing to change:") {
			return "Enter at least one value to change."
		}
		// Only the first word is replaced, because the rest can quote the user's text.
		if name, rest, _ := strings.Cut(rejection.Message, " "); labels[name] != "" {
			return "“" + labels[name] + "” " + rest + "."
		}
	}
	return s.options.Explain(err)
}
