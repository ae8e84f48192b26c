package worker_test

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// wantShown checks that both `pgqueue task` and the task's web page show the wanted texts and none of the unwanted ones.
func wantShown(t *testing.T, cli CLIEnv, e *Env, id string, wanted []string, unwanted ...string) {
	t.Helper()
	for _, output := range []string{cli.Run(t, "", "task", id), e.UI(t, pgqueueui.Options{}).Get(t, "/tasks/"+id, http.StatusOK)} {
		WantInOutput(t, output, wanted...)
		for _, text := range unwanted {
			if strings.Contains(output, text) {
				t.Errorf("%q is in:\n%s", text, output)
			}
		}
	}
}

func TestTaskShowsCodecKey(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	codec, err := pgqueue.NewAESCodec(pgqueue.AESKeys{Current: bytes.Repeat([]byte{1}, 32), Digest: bytes.Repeat([]byte{2}, 32)})
	NoError(t, err)
	client, err := pgqueue.NewClient(t.Context(), e.DB.Pool(t), pgqueue.Config{Codec: codec, Logger: NewLogger(t)})
	NoError(t, err)
	charge := pgqueue.Define("charge", pgqueue.TaskOptions[int]{MaxAttempts: 1})
	receipt, err := charge.Enqueue(t.Context(), client, 1)
	NoError(t, err)
	key, _ := codec.KeyIDs()
	id := receipt.TaskID.String()
	wantShown(t, cli, e, id, []string{"a worker with codec key " + key}, "requires", "Waits for a worker,")

	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{LogTailBytes: 1000})
	pgqueue.Handle(w, charge, func(ctx context.Context, task *pgqueue.Task[int]) error {
		task.Logger().Info("charging")
		_, err := pgqueue.Step(ctx, task, "card", func(context.Context, string) (int, error) { return 1, nil })
		return errors.Join(err, task.SetProgress(ctx, 1), errors.New("declined"))
	})
	NoError(t, w.RunUntilEmpty(t.Context()))
	wantShown(t, cli, e, id, []string{"(encoded with key " + key + ")"}, "$pgqueue")
	WantInOutput(t, cli.Run(t, "", "task", id), "log:\n    (encoded with key")
}

func TestTaskShowsIgnoredCosts(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	Exec(t, e.Pool, `select pgqueue.declare_task('a', resource_keys => '{llm:1,free}', resource_costs => '{"llm:*": 400}')`)
	id := Value[string](t, e.Pool, "select task_id::text from pgqueue.enqueue('a')")
	wantShown(t, cli, e, id, []string{"The cost of 400 is ignored while llm:1 has no rate."}, "free has no rate")
	Exec(t, e.Pool, "select pgqueue.declare_scope('llm:*', capacity => 1, rate => 1000, per => '1 min')")
	wantShown(t, cli, e, id, []string{"400"}, "has no rate")
}

func TestTaskShowsLog(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	id := e.WantDue(t, e.Create(t, e.Active("k")))[0].ID.String()
	Exec(t, e.Pool, "select pgqueue.fail_many(array[$1::uuid], '{1}', '{e}', logs => array[to_jsonb($2::text)])", id, "one\n\x1b[2J\u009btwo\n")
	WantInOutput(t, cli.Run(t, "", "task", id), "  log:\n    one\n    \\u001b[2J\\u009btwo\n")
	WantInOutput(t, cli.Run(t, "", "task", "--json", id), `"log":"one\n\u001b[2J\u009btwo\n"`)
}
