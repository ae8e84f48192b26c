package pgqueueui

// This file implements Options.HidePayloads, together with the template function "showsPayloads".

import (
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/envelope"
	"github.com/pgqueue/pgqueue/internal/jsonb"
	"github.com/pgqueue/pgqueue/pgqueue"
)

var (
	errHidden  = userError{http.StatusForbidden, "Payloads and results are hidden here, so they cannot be viewed, searched or exported."}
	errEncoded = userError{http.StatusConflict, "The payload is encoded, so only a client whose codec has its key can change it."}
)

// hides reports whether one of a task's documents is hidden.
func (s *Handler) hides(document string) bool {
	return s.options.HidePayloads && document != "metadata" && document != "policy"
}

// placeholder returns the text that a task's page shows in place of a value, or "" if it shows the value.
func (s *Handler) placeholder(document string, value json.RawMessage) string {
	if s.hides(document) {
		return "(hidden)"
	}
	return envelope.Placeholder(value)
}

// hideSteps replaces the values of steps and signals by their placeholders. Of a failed step, the page shows only the error's message.
func (s *Handler) hideSteps(steps []pgqueue.StepInfo) {
	for i, step := range steps {
		if text := s.placeholder("step", step.Result); text != "" && step.Result != nil && step.State != gen.StepStateFailed &&
			step.Kind != gen.StepKindChildren {
			steps[i].Result = []byte(text)
		}
	}
}

// allowedFilter is filterFrom, but rejects a search of hidden payloads, which would reveal them one character at a time.
func (s *Handler) allowedFilter(query url.Values) (pgqueue.TaskFilter, error) {
	filter, err := filterFrom(query)
	if s.options.HidePayloads && (filter.Payload != "" || filter.PayloadContains != nil) {
		return pgqueue.TaskFilter{}, errHidden
	}
	return filter, err
}

// editablePayload returns the text with which the form for an edit or a copy starts. If it is empty, the form asks for a patch.
func (s *Handler) editablePayload(what action, payload json.RawMessage) (string, error) {
	if what.Name == "edit" && envelope.Is(payload) {
		return "", errEncoded
	}
	if s.placeholder("payload", payload) != "" || jsonb.Depth(payload) > jsonb.MaxDepth { // the latter could not be sent back
		return "", nil
	}
	return indented(payload), nil
}
