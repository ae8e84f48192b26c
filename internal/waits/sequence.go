package waits

import (
	"fmt"

	"github.com/pgqueue/pgqueue/gen"
)

// countLimit is the highest count that the SQL function explain_sequence reports for the tasks ahead of or behind a task. The true number
// may be higher.
const countLimit = 10_000

// Place describes a task's position in its sequence. ahead is true if other tasks come before this one. In that case the text ends with the
// word "task", and the caller must append the ID of the sequence's first task.
func Place(s *gen.SequenceExplanation) (text string, ahead bool) {
	switch {
	case s.TasksAhead == nil:
		return "This task has left the sequence.", false
	case *s.TasksAhead == 0 && s.Halts:
		return fmt.Sprintf("This task halts the sequence, with %s behind it, until it is retried or discarded.", formatTaskCount(*s.TasksBehind)), false
	case *s.TasksAhead == 0:
		return fmt.Sprintf("This task is first, with %s behind it.", formatTaskCount(*s.TasksBehind)), false
	case s.Halts:
		text = "This task will halt the sequence unless it is retried or discarded. "
	}
	text += fmt.Sprintf("It has %s ahead of it. ", formatTaskCount(*s.TasksAhead))
	if s.Halted {
		return text + fmt.Sprintf("The sequence is halted until an operator retries or discards %s task", s.FirstStatus), true
	}
	return text + fmt.Sprintf("The first is %s task", s.FirstStatus), true
}

func formatTaskCount(n int64) string {
	switch n {
	case 1:
		return "1 task"
	case countLimit:
		return fmt.Sprintf("at least %d tasks", n)
	}
	return fmt.Sprintf("%d tasks", n)
}
