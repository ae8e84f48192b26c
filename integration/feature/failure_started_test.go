package feature_test

import (
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// orderEvents are the statements of failureTaskOnlyIfStarted. They read the order from the table o.
var orderEvents = map[string]string{
	"claim":   "select count(*) from o, pgqueue.claim(pgqueue.open_lease('w', namespace => $1), namespace => $1)",
	"return":  "select pgqueue.hand_back(array[id], array[lease_number], $1) from o",
	"close":   "select pgqueue.close_lease(lease_id, namespace => $1) from o",
	"snooze":  "select pgqueue.snooze(id, lease_number, '0', $1) from o",
	"save":    "select pgqueue.save_step(id, lease_number, 'charge', '1', namespace => $1) from o",
	"fail":    "select pgqueue.fail(id, lease_number, 'boom', retry_after => '0', namespace => $1) from o",
	"give-up": "select pgqueue.fail(id, lease_number, 'boom', discard => true, namespace => $1) from o",
	"cancel":  "select pgqueue.cancel(id, $1) from o",
	"retry":   "select pgqueue.retry(id, $1, ignore_failure_task => true) from o",
	"pause":   "select pgqueue.pause_tasks(task_name => 'order', namespace => $1) from o",
	"refund": `select pgqueue.complete(r.id, r.lease_number, namespace => $1)
		from pgqueue.claim(pgqueue.open_lease('w', namespace => $1), '{refunds}', namespace => $1) r`,
	"upgrade": "update pgqueue.task_live set has_run = null where namespace = $1", // as an older schema left it
}

// failureTaskOnlyIfStarted ends an order after various histories, and compares its failure task with the previews.
func failureTaskOnlyIfStarted(t *testing.T, e *Env) {
	for history, started := range map[string]bool{
		"":                                false,
		"claim return":                    false,
		"claim return claim return":       false,
		"pause claim":                     false,
		"cancel archive retry":            false,
		"claim cancel return retry":       false,
		"claim close":                     true,
		"claim snooze":                    true,
		"claim fail":                      true,
		"claim save return":               true,
		"claim snooze claim return":       true,
		"claim snooze pause claim":        true,
		"claim snooze upgrade":            true,
		"claim fail upgrade claim return": true,
		"claim give-up archive retry":     true,
		"claim snooze pause claim cancel archive retry": true,

		// A refund that has succeeded is repeated only if the order has run again.
		"claim give-up refund archive retry":      false,
		"claim give-up refund retry claim return": false,
		"claim give-up refund retry claim close":  true,
	} {
		for _, ending := range []string{"cancel", "expire", "copy"} {
			for _, evenUnstarted := range []bool{false, true} {
				e := e.NewNamespace()
				e.DeclareRefund(t, evenUnstarted)
				id := e.Create(t, Request{TaskName: "order", MaxAttempts: new(5), Namespace: &e.NS})
				for event := range strings.FieldsSeq(history) {
					if event == "archive" {
						e.ArchiveAll(t)
						continue
					}
					// Citus cannot call these functions in a query that reads a shard.
					order := e.Task(t, id)
					Exec(t, e.Pool, "with o (id, lease_id, lease_number) as (select $2::uuid, $3::uuid, $4::integer) "+orderEvents[event],
						e.NS, id.String(), order.LeaseID, order.LeaseNumber)
				}
				e.WantStatus(t, id, gen.TaskStatusReady)
				preview := "select on_discard is not null from pgqueue.list_wait_states(array[$2::uuid], $1)"
				if ending == "copy" {
					preview = "select failure_type is not null from pgqueue.explain_copies(array[$2::uuid], namespace => $1)"
				}
				predicted := Value[bool](t, e.Pool, preview, e.NS, id.String())
				switch ending {
				case "cancel":
					e.Cancel(t, id)
				case "copy":
					Exec(t, e.Pool, "select pgqueue.copy_task($2, discard_original => true, namespace => $1)", e.NS, id.String())
				case "expire":
					Exec(t, e.Pool, "update pgqueue.task_live set expires_at = $3 where namespace = $1 and id = $2", e.NS, id.String(), time.Unix(0, 0))
					e.Wake(t)
				}
				e.WantStatus(t, id, gen.TaskStatusDiscarded)
				got := Value[bool](t, e.Pool, "select failure_task_id is not null from pgqueue.task where namespace = $1 and id = $2", e.NS, id.String())
				if want := started || evenUnstarted && ending != "copy"; got != want || predicted != want {
					t.Errorf("%q, then %s, with on_failure_discarded %t: failure task %t, predicted %t, want %t",
						history, ending, evenUnstarted, got, predicted, want)
				}
			}
		}
	}
}
