package pgqueue

import (
	"context"

	"github.com/pgqueue/pgqueue/gen"
)

// ShareKeys prepares the renaming of a task type. From then on, a request under either name is a duplicate of a task that has its active key
// or window key under the other, and a [Signal] finds the task by either name. See "Renaming a type" in docs/operate/rollouts.md.
//
// Call it before anything enqueues the new name: it returns [ErrInvalidState] if that name's own keys are in use. It is safe to repeat, and
// no later declaration undoes it. The client's database role needs the privileges that pgqueue.grant_admin grants.
//
// The first call logs a warning if the database knows nothing of formerName, which may be misspelled.
func (c *Client) ShareKeys(ctx context.Context, name, formerName string) error {
	warning, err := auditedCall(ctx, c, func(db gen.DB) (*string, error) {
		return gen.ShareKeys(ctx, db, gen.ShareKeysParams{TaskName: name, FormerName: formerName, Namespace: &c.namespace})
	})
	if err == nil && warning != nil {
		c.log.WarnContext(ctx, "keys are shared with an unknown task type", "name", name, "warning", *warning)
	}
	return err
}
