package operate_test

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// enqueueKeys enqueues a task for each of the keys 1 to n.
func enqueueKeys(t *testing.T, e *Env, n int) []uuid.UUID {
	t.Helper()
	return Value[[]uuid.UUID](t, e.Pool, `select array_agg(task_id) from pgqueue.enqueue_many((
		select jsonb_agg(jsonb_build_object('task_name', 'send', 'active_key', k::text, 'max_attempts', 1))
		from generate_series(1, $2::integer) k), namespace => $1::text)`, e.NS, n)
}

// failKeys is enqueueKeys, but the tasks fail.
func failKeys(t *testing.T, e *Env, n int) []uuid.UUID {
	t.Helper()
	ids := enqueueKeys(t, e, n)
	for _, task := range e.ClaimAllDue(t) {
		e.Fail(t, e.Pool, task, gen.TaskStatusFailed)
	}
	return ids
}

func wantReady(t *testing.T, e *Env, want ...uuid.UUID) {
	t.Helper()
	got := Value[[]uuid.UUID](t, e.Pool, "select array_agg(id) from pgqueue.task_view where namespace = $1 and status = 'READY'", e.NS)
	if len(got) != len(want) || slices.ContainsFunc(want, func(id uuid.UUID) bool { return !slices.Contains(got, id) }) {
		t.Errorf("the READY tasks are %v, want %v", got, want)
	}
}

// retryInSQL retries what list_retryable returns, and returns the warnings.
func retryInSQL(t *testing.T, e *Env, ids []uuid.UUID, skip bool) string {
	t.Helper()
	var warnings strings.Builder
	conn := e.Session(t, ReadCommitted, pgtest.Configure(func(c *pgxpool.Config) {
		c.ConnConfig.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { warnings.WriteString(n.Message + "\n") }
	}))
	Exec(t, conn, "select pgqueue.retry(id, $2) from pgqueue.list_retryable($1::uuid[], $2::text, $3::boolean) id",
		uuid.UUIDs(ids).Strings(), e.NS, skip)
	return warnings.String()
}

func skipDuplicates() bulk.Action { return bulk.Retry(pgqueue.RetryOptions{}, true) }

// Each case returns the selection, and the tasks that are READY after its retry.
func TestQ56_SkipsDuplicates(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cases := map[string]func(*testing.T, *Env){}
	for name, build := range map[string]func(*testing.T, *Env) (selected, want []uuid.UUID){
		"two of three keys are held": func(t *testing.T, e *Env) (selected, want []uuid.UUID) {
			selected = failKeys(t, e, 3)
			return selected, append(enqueueKeys(t, e, 2), selected[2])
		},
		"a running holder": func(t *testing.T, e *Env) (selected, want []uuid.UUID) {
			selected = failKeys(t, e, 2)
			e.WantDue(t, enqueueKeys(t, e, 1)...)
			return selected, selected[1:]
		},
		"three generations": func(t *testing.T, e *Env) (selected, want []uuid.UUID) {
			oldest, middle, newest := failKeys(t, e, 3), failKeys(t, e, 3), failKeys(t, e, 3)
			e.ArchiveAll(t)
			return slices.Concat(oldest, newest, middle), newest
		},
		"the newest has expired": func(t *testing.T, e *Env) (selected, want []uuid.UUID) {
			older, newer := failKeys(t, e, 1), sendItems(t, e, `"active_key": "1", "expires_after": "1 hour"`)
			e.Settle(t, newer[0], gen.TaskStatusFailed)
			Exec(t, e.Pool, "update pgqueue.task set expires_at = '2000-01-01' where namespace = $1 and id = $2", e.NS, newer[0])
			return append(newer, older...), older
		},
		"no key, and one key in two types": func(t *testing.T, e *Env) (selected, want []uuid.UUID) {
			selected = e.EnqueueItems(t, `[{"task_name": "a"}, {"task_name": "a"},
				{"task_name": "a", "active_key": "k"}, {"task_name": "b", "active_key": "k"}]`)
			for _, id := range selected {
				e.Discard(t, e.Pool, id)
			}
			return selected, selected
		},
	} {
		cases[name+" in SQL"] = func(t *testing.T, e *Env) {
			selected, want := build(t, e)
			if warnings := retryInSQL(t, e, selected, true); warnings != "" {
				t.Errorf("it warns: %s", warnings)
			}
			wantReady(t, e, want...)
		}
		cases[name+" in Go"] = func(t *testing.T, e *Env) {
			selected, want := build(t, e)
			plan, err := bulk.Prepare(t.Context(), e.Client(t), skipDuplicates(), selected)
			NoError(t, err)
			results := 0
			NoError(t, ErrorOf(plan.Apply(t.Context(), bulk.Options{OnResult: func(bulk.Result) error { results++; return nil }})))
			if wantReady(t, e, want...); results != len(selected) {
				t.Errorf("%d results for %d tasks", results, len(selected))
			}
		}
	}
	Scenarios(t, cases)
}

func TestQ56_Pages(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	Scenarios(t, map[string]func(*testing.T, *Env){
		"of a search": func(t *testing.T, e *Env) {
			oldest, middle, newest := failKeys(t, e, 2), failKeys(t, e, 2), failKeys(t, e, 2)
			for _, page := range [][]uuid.UUID{newest, middle, oldest} {
				retryInSQL(t, e, page, true)
			}
			wantReady(t, e, newest...)
		},
		"of ExplainDuplicates": func(t *testing.T, e *Env) {
			oldest, middle, newest := failKeys(t, e, 1), failKeys(t, e, 1), failKeys(t, e, 1)
			var ids []uuid.UUID
			for _, generation := range [][]uuid.UUID{oldest, middle, newest} {
				ids = append(ids, generation...)
				for range 10_000 {
					ids = append(ids, uuid.New())
				}
			}
			found, err := e.Client(t).ExplainDuplicates(t.Context(), ids)
			NoError(t, err)
			newer := map[uuid.UUID]*uuid.UUID{}
			for _, d := range found {
				newer[d.TaskID] = d.NewerID
			}
			if want := (map[uuid.UUID]*uuid.UUID{oldest[0]: &newest[0], middle[0]: &newest[0], newest[0]: nil}); Show(newer) != Show(want) {
				t.Errorf("the newer tasks are %s, want %s", Show(newer), Show(want))
			}
		},
	})
}

func TestQ56_KeyEnqueuedDuringRetry(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	failed := failKeys(t, e, 2)
	var holders []uuid.UUID
	totals := applyBulk(t, e, skipDuplicates(), failed, sync.OnceFunc(func() { holders = enqueueKeys(t, e, 2) }))
	if wantReady(t, e, holders...); totals.Changed != 1 || totals.Skipped != 1 {
		t.Errorf("the totals are %+v, want one retried and one skipped", totals)
	}
}

// Each case returns a FAILED task with the key 1 that something waits for.
func TestQ56_WarnsOfAwaitedDuplicates(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	bin := CLIBinary(t)
	for name, build := range map[string]func(*testing.T, *Env) uuid.UUID{
		"sequence": func(t *testing.T, e *Env) uuid.UUID { return sendItems(t, e, `S, "active_key": "1"`, "S")[0] },
		"group":    func(t *testing.T, e *Env) uuid.UUID { return sendItems(t, e, `"active_key": "1"`, `"after": [1]`)[0] },
		"parent": func(t *testing.T, e *Env) uuid.UUID {
			return e.SuspendParent(t, sendItems(t, e, "")[0], "ALL", `{"task_name": "send", "active_key": "1"}, {"task_name": "b", "queue": "idle"}`)[0]
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, e := NewCLIEnv(t, bin)
			id := build(t, e)
			e.Settle(t, id, gen.TaskStatusFailed)
			enqueueKeys(t, e, 1)
			WantInOutput(t, retryInSQL(t, e, []uuid.UUID{id}, true), "still waits for 1 of the skipped duplicates, such as task "+id.String())
			s.Fails(t, 0, "", "still waits for 1 skipped duplicate", "retry", "--name", "send", "--skip-duplicates", "--yes")
			e.UI(t, pgqueueui.Options{AllowWrite: true}).Get(t, "/operate?do=retry&id="+id.String(), http.StatusOK, "waits for 1 of the duplicates")
			e.WantStatus(t, id, gen.TaskStatusFailed)
		})
	}
}

func TestQ56_WarnsOfRevivedDependent(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, e := NewCLIEnv(t, CLIBinary(t))
	ids := sendItems(t, e, "", `"after": [1], "active_key": "1"`)
	e.Settle(t, ids[0], gen.TaskStatusFailed)
	const warning = "1 dependent task will be revived with its member"
	newer := enqueueKeys(t, e, 1)[0]
	e.Settle(t, newer, gen.TaskStatusFailed)
	WantInOutput(t, s.Run(t, "", "retry", ids[0].String(), newer.String(), "--skip-duplicates", "--dry-run"), warning)
	holder := enqueueKeys(t, e, 1)[0]
	WantInOutput(t, s.Run(t, "", "retry", "--name", "send", "--skip-duplicates", "--dry-run"), warning)
	WantInOutput(t, retryInSQL(t, e, ids[:1], true), ids[1].String()+" is revived with its member, in addition to task "+holder.String())
	wantReady(t, e, ids[0], ids[1], holder)
}

func TestQ56_CLI(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, e := NewCLIEnv(t, CLIBinary(t))
	failKeys(t, e, 3)
	newest, holders := failKeys(t, e, 3), enqueueKeys(t, e, 2)
	for _, command := range []string{
		"retry", "retry --json", `edit --merge {"a":1} --retry`, "signal paid true --replace --retry", "delete-step a --retry", "delete-signal a --retry",
	} {
		s.Fails(t, 0, "", "warning: 5 tasks would duplicate", append(strings.Fields(command), "--name", "send", "--dry-run")...)
	}
	s.Fails(t, 0, "", "5 duplicates that would be skipped", "retry", "--name", "send", "--skip-duplicates", "--dry-run", "--json")
	WantInOutput(t, s.Run(t, "", "retry", "--name", "send", "--skip-duplicates", "--yes"),
		"1 RETRIED", "4 SKIPPED: a pending task holds its active key", "1 SKIPPED: a newer selected task has its active key")
	wantReady(t, e, append(holders, newest[2])...)

	s.Fails(t, 0, "", "warning: 5 tasks would duplicate", "retry", "--name", "send", "--yes") // L7
	if n := e.CountStatus(t, gen.TaskStatusReady); n != 8 {
		t.Errorf("%d tasks are READY, want 8", n)
	}
}

func TestQ56_UI(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})
	failed, holders := failKeys(t, e, 3), enqueueKeys(t, e, 2)
	const warning, preset = "A retry of 2 tasks would duplicate", `name="skip_duplicates" value="true" checked`
	selected := "&id=" + strings.Join(uuid.UUIDs(failed).Strings(), "&id=")
	site.Get(t, "/operate?do=retry"+selected, http.StatusOK, warning, preset)
	site.Get(t, "/operate?do=edit"+selected, http.StatusOK, warning, "use Retry afterwards")
	sweep := func(form url.Values, result ...string) {
		t.Helper()
		path := site.Send(t, http.MethodGet, "/sweeps?do=retry&status=FAILED", nil, nil).RedirectPath(t)
		site.GetWhenLoaded(t, path, warning, preset)
		site.Send(t, http.MethodPost, path, form, nil)
		site.GetWhenLoaded(t, path, result...)
	}
	sweep(url.Values{"skip_duplicates": {"true"}}, "Done: 1 changed", "No effect on 2 tasks: a pending task holds its active key")
	wantReady(t, e, append(holders, failed[2])...)
	sweep(url.Values{}, "Done: 2 changed, 2 in addition to a task with the same active key") // L7
}
