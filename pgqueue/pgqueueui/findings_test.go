package pgqueueui

import (
	"testing"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// The web UI may be upgraded before the schema.
func TestNoButtonForTheDiscardOfSchema45(t *testing.T) {
	remedy := "`select (select count(pgqueue.discard(d.task_id, 'default')) " +
		"from pgqueue.explain_duplicates(array(select pgqueue.list_retryable(f.task_ids, 'default')), 'default') d " +
		"where coalesce(d.holder_id, d.newer_id) is not null and not d.awaited), f.next_id from pgqueue.find_tasks('{FAILED,LOST}', 'send') f`"
	if found := withOffers([]pgqueue.Finding{{Remedy: &remedy}}, nil); len(found) != 1 || len(found[0].Offers) > 0 {
		t.Errorf("the findings are %+v, want one without buttons", found)
	}
}
