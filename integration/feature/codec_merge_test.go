package feature_test

import (
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// P8: only a client with the key can merge into an encoded payload, or see it in a preview.
func TestP8_Merge(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	plain, ctx := NewClientEnv(t), t.Context()
	keyed := withCodecKeys(t, plain, 1)
	ids, edit := []pgqueue.TaskID{enqueueCharge(t, keyed, 1)}, pgqueue.PayloadEdit{MergePatch: []byte(`{"Amount": null}`)}
	wantErrorText(t, ErrorOf(plain.EditTask(ctx, ids[0], edit)), "only a client with a codec")
	wantErrorText(t, ErrorOf(keyed.EditTask(ctx, ids[0], pgqueue.PayloadEdit{MergePatch: []byte("[]")})), "must be a JSON object")
	for want, c := range map[string]*ClientEnv{`"Before":null`: plain, `"Losing":1`: keyed} {
		change, err := bulk.Edit(edit, false).PayloadChange(ctx, c.Client, ids)
		NoError(t, err)
		WantInOutput(t, Show(change), want)
	}
	before, err := keyed.Payloads(ctx, ids, true)
	NoError(t, err)
	edit.OldPayloadHash = before[0].Hash
	NoError(t, ErrorOf(keyed.EditTask(ctx, ids[0], edit)))
	wantErrorText(t, ErrorOf(keyed.EditTask(ctx, ids[0], edit)), "has changed")
	for want, c := range map[string]*ClientEnv{"$pgqueue": plain, `{"Card":"` + cardSecret + `"}`: keyed} {
		after, err := c.Payloads(ctx, ids, false)
		NoError(t, err)
		WantInOutput(t, Show(after), want)
	}
}
