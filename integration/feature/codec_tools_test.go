package feature_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// P5: whatever the database makes from an encoded payload needs its key too.
func TestP8_CopiesExportsAndEdits(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	plain, ctx := NewClientEnv(t), t.Context()
	keyed := withCodecKeys(t, plain, 1)
	id, patch := enqueueCharge(t, keyed, 1), json.RawMessage(`{"Amount": 2}`)
	for _, edit := range []pgqueue.PayloadEdit{{Patch: patch}, {Payload: patch}} {
		wantErrorText(t, ErrorOf(plain.EditTask(ctx, id, edit)), "only a client with a codec")
		wantErrorText(t, ErrorOf(plain.CopyTask(ctx, id, pgqueue.CopyOptions{Payload: edit.Payload, Patch: edit.Patch})), "only a client with a codec")
	}
	for want, c := range map[string]*ClientEnv{"only a client with a codec": plain, "lacks": withCodecKeys(t, plain, 2), `"Refusal":null`: keyed} {
		explained, err := c.ExplainEdits(ctx, []pgqueue.TaskID{id, {}}, pgqueue.PayloadEdit{Patch: patch})
		NoError(t, err)
		WantInOutput(t, Show(explained), want)
	}
	NoError(t, ErrorOf(plain.CopyTask(ctx, id, pgqueue.CopyOptions{})))
	plain.Exec(t, "select pgqueue.enqueue_many(jsonb_build_array(request)) from pgqueue.export_tasks(array[$1::uuid])", id.String())
	NoError(t, ErrorOf(keyed.EditTask(ctx, enqueueCharge(t, plain, 1), pgqueue.PayloadEdit{Patch: patch})))
	latest := func(r *pgqueue.Request) { r.ActiveKey, r.Latest = "a", true }
	wantSame(t, "the replaced task", enqueueCharge(t, plain, 3, latest), enqueueCharge(t, keyed, 3, latest))
	plain.Exec(t, "select pgqueue.declare_task('charge'), pgqueue.declare_task('order', on_failure => 'charge', on_failure_discarded => true)")
	plain.Exec(t, "select pgqueue.discard($1)", enqueueCharge(t, keyed, 4, func(r *pgqueue.Request) { r.TaskName = "order" }).String())
	WantMatches(t, plain.Client, pgqueue.TaskFilter{Payload: "data"})

	pool, codec := plain.Admin, codecOf(t, 1)
	pgqueuetest.RequireEnqueued(t, pgqueuetest.WithCodec(pool, codec), chargeCard, cardCharge{cardSecret, 2})
	pgqueuetest.RequireNotEnqueued(t, pgqueuetest.InNamespace(pgqueuetest.WithCodec(pool, codec), "default"), chargeCard, cardCharge{cardSecret, 9})

	wantSame(t, "runs without the key", len(drainCharges(t, plain, returnCard)), 0)
	outcomes := drainCharges(t, keyed, returnCard)
	wantSame(t, "runs with the key", len(outcomes), 6)
	for _, o := range outcomes {
		WantInOutput(t, string(o.Result), cardSecret)
	}
}

// P8: an import keeps an exported envelope as it is, and encodes a payload that was corrected in the clear.
func TestP8_ImportWithACodec(t *testing.T) {
	t.Parallel()
	plain, ctx := NewClientEnv(t), t.Context()
	keyed := withCodecKeys(t, plain, 1)
	exported, err := keyed.ExportTasks(ctx, []pgqueue.TaskID{enqueueCharge(t, keyed, 1)})
	NoError(t, err)
	var item struct{ Payload json.RawMessage }
	NoError(t, json.Unmarshal(exported[0].Request, &item))
	for _, payload := range []json.RawMessage{item.Payload, json.RawMessage(Show(cardCharge{cardSecret, 2}))} {
		r := pgqueue.Request{TaskName: "charge", Payload: payload}
		NoError(t, ErrorOf(keyed.Import(ctx, r, nil)))
		NoError(t, ErrorOf(keyed.ImportMany(ctx, []pgqueue.Request{r}, []json.RawMessage{nil})))
	}
	wantSame(t, "runs without the key", len(drainCharges(t, plain, returnCard)), 0)
	outcomes := drainCharges(t, keyed, returnCard)
	wantSame(t, "runs with the key", len(outcomes), 5)
	for _, o := range outcomes {
		WantInOutput(t, string(o.Result), cardSecret)
	}
}

// interruptedCodec calls a function before it encodes a value.
type interruptedCodec struct {
	pgqueue.Codec

	before func()
}

func (c interruptedCodec) Encode(value []byte) ([]byte, error) {
	c.before()
	return c.Codec.Encode(value)
}

func TestP8_PatchDoesNotOverwriteANewerPayload(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h, ctx, patch := withCodecKeys(t, NewClientEnv(t), 1), t.Context(), json.RawMessage(`{"Card": "new"}`)
	latest := func(r *pgqueue.Request) { r.ActiveKey, r.Latest = "a", true }
	id := enqueueCharge(t, h, 1, latest)
	operator := withConfig(t, h, pgqueue.Config{Codec: interruptedCodec{codecOf(t, 1), func() { enqueueCharge(t, h, 2, latest) }}})
	wantErrorText(t, ErrorOf(operator.EditTask(ctx, id, pgqueue.PayloadEdit{Patch: patch})), "has changed")
	wantErrorText(t, ErrorOf(operator.CopyTask(ctx, id, pgqueue.CopyOptions{Patch: patch})), "has changed")
}

func TestP9_HidePayloads(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	plain := NewClientEnv(t)
	parent := enqueueCharge(t, plain, 1).String()
	drainCharges(t, plain, func(ctx context.Context, task *pgqueue.Task[cardCharge]) error {
		if task.Args.Amount == 0 {
			return returnCard(ctx, task)
		}
		return errors.Join(task.SetProgress(ctx, cardSecret),
			ErrorOf(plain.Signal(ctx, pgqueue.Signal{TaskID: task.ID, Name: "early", Value: cardSecret})),
			ErrorOf(pgqueue.Step(ctx, task, "step", func(context.Context, string) (string, error) { return cardSecret, nil })),
			ErrorOf(pgqueue.SpawnChildren[string](ctx, task, "children", chargeCard.Request(cardCharge{Card: cardSecret}), chargeCard.Request(cardCharge{}))),
			pgqueue.Sleep(ctx, task, "sleep", time.Hour))
	})
	child := Value[string](t, plain.Admin, "select task_id::text from pgqueue.list_children($1) where ordinal = 1", parent)
	e := &Env{DB: plain.DB, Pool: plain.Admin, NS: "default"}
	shown, hidden := e.UI(t, pgqueueui.Options{AllowWrite: true}), e.UI(t, pgqueueui.Options{AllowWrite: true, HidePayloads: true})
	const start = "tok_" // lists and graphs shorten payloads
	for _, path := range []string{
		"/tasks", "/tasks/" + parent, "/tasks/" + child, "/operate?do=edit&id=" + parent, "/operate?do=copy&id=" + parent,
		"/operate?do=discard&id=" + parent, "/pause?do=pause&type=charge",
	} {
		shown.Get(t, path, http.StatusOK, start)
		wantSame(t, "a payload in "+path, strings.Contains(hidden.Get(t, path, http.StatusOK), start), false)
	}
	for _, path := range []string{
		"/export", "/tasks?payload=t", "/tasks?payload_contains={}", "/tasks/" + parent + "/payload", "/tasks/" + parent + "/progress",
		"/tasks/" + child + "/result",
	} {
		shown.Get(t, path, http.StatusOK, start)
		hidden.Get(t, path, http.StatusForbidden, "hidden here")
	}
	hidden.Get(t, "/sweeps?do=discard&payload=t", http.StatusForbidden, "hidden here")
	hidden.Get(t, "/operate?do=edit&id="+parent, http.StatusOK, `name="merge"`)
	hidden.Send(t, http.MethodPost, "/operate", url.Values{"do": {"edit"}, "id": {parent}, "patch": {`{"Amount": 777}`}}, nil).RedirectPath(t)
	shown.Get(t, "/tasks/"+parent+"/payload", http.StatusOK, cardSecret, "777")

	encoded, placeholder := enqueueCharge(t, withCodecKeys(t, plain, 1), 1).String(), "(encoded with key "+codecKeyID(t, 1)
	shown.Get(t, "/tasks", http.StatusOK, placeholder)
	shown.Get(t, "/tasks/"+encoded, http.StatusOK, placeholder)
	shown.Get(t, "/operate?do=edit&id="+encoded, http.StatusConflict, "is encoded")
}

// The web UI reads and edits encoded payloads only if its client has the codec, and never sends or exports their text.
func TestP8_WebUI(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	plain := NewClientEnv(t)
	keyed, writable := withCodecKeys(t, plain, 1), pgqueueui.Options{AllowWrite: true}
	with, without := ServeUI(t, keyed.Client, writable), ServeUI(t, plain.Client, writable)
	id := enqueueCharge(t, keyed, 1).String()
	enqueueCharge(t, keyed, 1)

	with.Get(t, "/tasks/"+id, http.StatusOK, cardSecret)
	for _, search := range []string{"payload=tok_", "payload_contains=" + url.QueryEscape(`{"Amount":1}`)} {
		with.Get(t, "/tasks?"+search, http.StatusBadRequest, "codec")
		with.Get(t, "/export?"+search, http.StatusBadRequest, "codec")
		without.Get(t, "/tasks?"+search, http.StatusOK, "No matching tasks.")
	}

	edit := url.Values{"merge": {`{"Amount": 777}`}, "accepted": {""}}
	form := func(ui UIEnv) string {
		path := ui.Send(t, http.MethodGet, "/sweeps?do=edit&status=READY", nil, nil).RedirectPath(t)
		ui.GetWhenLoaded(t, path, "Edit the payload of 2 tasks?")
		return path
	}
	without.Send(t, http.MethodPost, form(without), edit, nil).WantText(t, "no effect on 2 tasks", "only a client with a codec")
	with.GetWhenLoaded(t, with.Send(t, http.MethodPost, form(with), edit, nil).RedirectPath(t), "Done: 2 changed")
	with.Get(t, "/tasks/"+id+"/payload", http.StatusOK, cardSecret, "777")

	for _, ui := range []UIEnv{with, without} {
		exported := ui.Get(t, "/export", http.StatusOK, codecKeyID(t, 1))
		wantSame(t, "exported lines", strings.Count(exported, "\n"), 2)
		wantSame(t, "plain text in the export", strings.Contains(exported, cardSecret), false)
	}
}
