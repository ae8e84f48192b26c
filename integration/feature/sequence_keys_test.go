package feature_test

import (
	"fmt"
	"testing"

	"github.com/google/uuid"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// Z1: a task that waits for both its group and its turn in a sequence starts when both waits are over, in either order. A group's wait
// reason ends in "open", "success" or "end". The test uses sequence keys that end in the same words, because a wait reason such as
// "sequence ticket open" must not be mistaken for a group's.
func TestZ1_KeyResemblesAWaitReason(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	database := NewEnv(t)
	for _, key := range []string{"s", "open", "ticket open", "success", "build success", "end"} {
		for _, needsSuccess := range []bool{true, false} {
			for _, order := range [][2]int{{0, 1}, {1, 0}} {
				t.Run(fmt.Sprint(key, " ", needsSuccess, order), func(t *testing.T) {
					e := database.NewNamespace()
					earlier := e.Create(t, inSequence(e, key))
					group := Value[uuid.UUID](t, e.Pool,
						"select task_id from pgqueue.open_group(jsonb_build_object('task_name', 'last', 'sequence_key', $1::text), $2)", key, e.NS)
					member := Value[uuid.UUID](t, e.Pool, "select task_id from pgqueue.enqueue('member', group_id => $1, namespace => $2)", group, e.NS)
					Exec(t, e.Pool, "select pgqueue.seal_group($1, $2, $3)", group, needsSuccess, e.NS)
					running := e.WantDue(t, earlier, member)
					e.Complete(t, e.Pool, running[order[0]])
					e.WantDue(t)
					e.Complete(t, e.Pool, running[order[1]])
					e.RunInOrder(t, group)
				})
			}
		}
	}
}
