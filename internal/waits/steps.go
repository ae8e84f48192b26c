package waits

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// StepError returns the error message of a failed step, and true. It returns "", false if the step has not failed or its stored error
// cannot be decoded.
func StepError(s gen.TaskStep) (message string, failed bool) {
	var stored struct {
		Message string `json:"message"`
	}
	if s.State != gen.StepStateFailed || json.Unmarshal(s.Result, &stored) != nil {
		return "", false
	}
	return stored.Message, true
}

// StepValue returns the result of a step or the value of a signal, or nil if there is none to show.
func StepValue(s gen.TaskStep) json.RawMessage {
	if s.Kind == gen.StepKindChildren || string(s.Result) == "null" {
		return nil
	}
	return s.Result
}

var childWaitStates = map[gen.StepState]string{gen.StepStateWaiting: "began", gen.StepStateDone: "ended", gen.StepStateTimedOut: "timed out"}

// DescribeStep returns the text and the time with which a task's timeline displays s, a row from the SQL function list_steps.
func DescribeStep(s gen.TaskStep) (text string, at time.Time) {
	format := "Step %q saved"
	switch sleep := s.Kind == gen.StepKindSleep; {
	case s.State == gen.StepStateFailed:
		format = "Step %q failed"
	case s.Kind == gen.StepKindChildren:
		format = "Children %q spawned"
	case s.Kind == gen.StepKindChildWait:
		format = "Wait for children %q " + childWaitStates[s.State]
	case s.State == gen.StepStateWaiting && sleep:
		format = "Sleep %q began"
	case sleep:
		format = "Sleep %q ended"
	case s.State == gen.StepStateWaiting:
		format = "Wait for signal %q began"
	case s.State == gen.StepStateTimedOut:
		format = "Wait for signal %q timed out"
	case s.State == gen.StepStateUnread:
		format = "Signal %q sent"
	case s.Kind == gen.StepKindSignal:
		format = "Signal %q received"
	}
	if at = s.CreatedAt; s.SavedAt != nil {
		at = *s.SavedAt
	}
	return fmt.Sprintf(format, s.Name), at
}
