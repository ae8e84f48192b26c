package operate_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	osexec "os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// randomItem returns an item of enqueue_many whose keys often meet those of other items.
func randomItem(random *rand.Rand, number int) string {
	key := func(name string) string { return fmt.Sprintf(`,"%s":"k%d"`, name, random.IntN(25)) }
	window := key("window_key") + `,"window_length":"1 hour"`
	origin := fmt.Sprintf(`,"origin":{"id":"00000000-0000-7000-8000-%012d","latest":true,"on_duplicate":"LATEST","requested_at":%q}`,
		number, time.Date(2020, 1, 1, 0, random.IntN(1e6), 0, 0, time.UTC).Format(time.RFC3339))
	latest := key("active_key") + `,"on_duplicate":"LATEST"`
	forms := []string{
		"", key("active_key"), latest, latest + origin, key("sequence_key"), key("sequence_key") + key("active_key"),
		window + `,"window_key_only":true`, window + `,"window_key_only":true` + key("active_key"),
	}
	if random.IntN(25) == 0 {
		forms = []string{window, `,"priority":999`, `,"queue":"\t"`}
	}
	return fmt.Sprintf(`{"task_name":"send","payload":{"version":%d}%s}`, number, forms[random.IntN(len(forms))])
}

// importAnswer is a line of enqueue --json.
type importAnswer struct {
	Disposition, Match, Status string
	TaskID                     string `json:"task_id"`
	Error                      struct{ Code string }
}

// comparableAnswers decodes answers, and replaces each task's ID with the number of the first line that has it.
func comparableAnswers(t *testing.T, lines []string) []importAnswer {
	t.Helper()
	answers, first := make([]importAnswer, len(lines)), map[string]string{"": ""}
	for i, line := range lines {
		a := &answers[i]
		decode(t, line, a)
		if _, seen := first[a.TaskID]; !seen {
			first[a.TaskID] = fmt.Sprint("line ", i+1)
		}
		a.TaskID = first[a.TaskID]
	}
	return answers
}

// runAll completes the tasks in rounds, and returns each round's versions in the order in which they are due.
func (q importEnv) runAll() (rounds []string) {
	q.t.Helper()
	const running = `select string_agg(payload ->> 'version', ' ' order by run_after, id) from pgqueue.task_view
		where namespace = $1 and status = 'RUNNING'`
	for tasks := q.ClaimAllDue(q.t); len(tasks) > 0; tasks = q.ClaimAllDue(q.t) {
		rounds = append(rounds, Value[string](q.t, q.Pool, running, q.NS))
		for _, task := range tasks {
			q.Complete(q.t, q.Pool, task)
		}
	}
	return rounds
}

// cliImportBatches compares an import with one call for each line (Q53).
func cliImportBatches(t *testing.T, bin string) {
	const single = `select case when r.error_code is not null then json_build_object('error', json_build_object('code', r.error_code))
			else json_build_object('disposition', r.disposition, 'match', r.duplicate_match, 'status', r.status, 'task_id', r.task_id) end::text
		from pgqueue.enqueue_many(jsonb_build_array($1::text::jsonb), continue_on_conflict => true, namespace => $2::text) r`
	s, e := NewCLIEnv(t, bin)
	random := slow.Rand(t, 0)
	for range slow.Size(1, 5) {
		imported, called := newImportEnv(t, s, e, ""), newImportEnv(t, s, e, "")
		var items, singles []string
		for i := range 200 {
			item, answer := "not JSON", `{}`
			if i%50 != 49 {
				item = randomItem(random, i+1)
				answer = Value[string](t, e.Pool, single, item, called.NS)
			}
			items, singles = append(items, item), append(singles, answer)
		}
		out := imported.says(1, "200 lines tried", strings.Join(items, "\n"), "enqueue --json --ndjson -")
		got := comparableAnswers(t, slices.Collect(strings.Lines(out)))
		for i, want := range comparableAnswers(t, singles) {
			if got[i] != want {
				t.Fatalf("line %d, %s: the import answers %+v, and a single call %+v", i+1, items[i], got[i], want)
			}
		}
		if got, want := imported.runAll(), called.runAll(); !slices.Equal(got, want) {
			t.Fatalf("the imported tasks run as\n%q, and those of single calls as\n%q", got, want)
		}
	}

	// Rejected lines leave the others in batches, whose tasks have the same creation time. With --fail-fast, nothing follows the first.
	valid := strings.Repeat(`{"task":"send"}`+"\n", 100)
	for _, bad := range []string{`{"task":"send","priority":999}`, `{"task":"send","payload":"\u0000"}`, "not JSON"} {
		all, fast := newImportEnv(t, s, e, ""), newImportEnv(t, s, e, "")
		WantInOutput(t, all.says(1, "200 created, 0 reused, 1 failed", valid+bad+"\n"+valid, "enqueue --ndjson -"), "ERROR line 101: ")
		if n := Value[int](t, e.Pool, "select count(distinct created_at) from pgqueue.task_view where namespace = $1", all.NS); n > 40 {
			t.Errorf("%s: the tasks were created by %d calls", bad, n)
		}
		fast.says(1, "100 created, 0 reused, 1 failed", valid+bad+"\n"+valid, "enqueue --fail-fast --ndjson -")
		if n := fast.Tasks(t); n != 100 {
			t.Errorf("%s: --fail-fast has enqueued %d tasks, want 100", bad, n)
		}
	}
}

// awaitBlockedBy returns the process ID of the session that has been waiting for tx for longer than a batch would.
func awaitBlockedBy(t *testing.T, e *Env, tx pgx.Tx) (pid int) {
	t.Helper()
	// On Citus, the wait can be on any node. A global process ID ends with the session's ID on the coordinator.
	waiting := "select array(select " + OrOnCitus("pid from pg_locks", "(global_pid % 10000000000)::integer from citus_locks") +
		" where waitstart < clock_timestamp() - interval '200 ms')"
	Eventually(t, func() bool {
		for _, pid = range Value[[]int](t, e.Pool, waiting) {
			session, err := pgtest.Look(t.Context(), e.Pool, uint32(pid))
			NoError(t, err)
			if slices.Contains(session.BlockedBy, tx.Conn().PgConn().PID()) {
				return true
			}
		}
		return false
	}, func() string { return "no session waits" })
	return pid
}

// inOpenTransaction runs a statement in a transaction that the caller must end.
func inOpenTransaction(t *testing.T, e *Env, statement string) pgx.Tx {
	t.Helper()
	tx, err := e.DB.Conn(t).Begin(t.Context())
	NoError(t, err)
	Exec(t, tx, statement)
	return tx
}

const threeKeys = `{"task":"t","active_key":"a"}
{"task":"t","active_key":"b"}
{"task":"t","active_key":"c"}
`

// cliImportWaits checks that a line that waits for a key holds no other line's key, and that no later line overtakes it.
func cliImportWaits(t *testing.T, bin string) {
	s, e := NewCLIEnv(t, bin)
	tx := inOpenTransaction(t, e, "select pgqueue.enqueue_unique('t', active_key => 'b')")
	p := s.Start(t, threeKeys, "enqueue", "--ndjson", "-")
	awaitBlockedBy(t, e, tx)
	Exec(t, tx, "select pgqueue.enqueue_unique('t', active_key => k, wait => false) from unnest('{a,c}'::text[]) k")
	NoError(t, tx.Commit(t.Context()))
	code, got := p.Wait(t), Lines(p.Stdout.String())
	if code != 0 || len(got) != 3 || got[0][0] != "CREATED" || got[1][0] != "REUSED" || got[2][0] != "REUSED" {
		t.Errorf("the exit code is %d, and the output is\n%s%s", code, &p.Stdout, &p.Stderr)
	}
}

func cliImportStops(t *testing.T, bin string) {
	s, e := NewCLIEnv(t, bin)
	wantFailure := func(p *Process, message string) {
		t.Helper()
		if code := p.Wait(t); code != 1 {
			t.Errorf("the exit code is %d, want 1", code)
		}
		WantInOutput(t, p.Stderr.String(), message)
	}

	// A lost connection. The table lock makes the batch wait, as no key can.
	tx := inOpenTransaction(t, e, "lock table pgqueue.task_type")
	p := s.Start(t, threeKeys, "enqueue", "--ndjson", "-")
	Exec(t, e.Pool, "select pg_terminate_backend($1::integer)", awaitBlockedBy(t, e, tx))
	wantFailure(p, "lines 1 to 3 may or may not have been enqueued; before it 0 lines tried")
	NoError(t, tx.Rollback(t.Context()))

	// Ctrl-C while the pipe is open, and in the middle of a line.
	cmd := osexec.CommandContext(t.Context(), bin, "enqueue", "--ndjson", "-")
	var out SyncBuffer
	cmd.Env, cmd.Stdout, cmd.Stderr = s.Environ, &out, &out
	pipe, err := cmd.StdinPipe()
	NoError(t, err)
	NoError(t, cmd.Start())
	_, err = io.WriteString(pipe, strings.Repeat(`{"task":"piped"}`+"\n", 2)+`{"task":`)
	NoError(t, err)
	out.Await(t, "CREATED", 2)
	NoError(t, cmd.Process.Signal(os.Interrupt))
	out.Await(t, "interrupted; 2 lines tried: 2 created, 0 reused, 0 failed", 1)
	if cmd.Wait() == nil {
		t.Error("the interrupted import has the exit code 0")
	}

	// Ctrl-C while a line waits for its key.
	tx = inOpenTransaction(t, e, "select pgqueue.enqueue_unique('t', active_key => 'b')")
	p = s.Start(t, threeKeys, "enqueue", "--ndjson", "-")
	awaitBlockedBy(t, e, tx)
	p.Signal(t, os.Interrupt)
	wantFailure(p, "stopped at line 2: interrupted; line 2 may or may not have been enqueued; before it 1 line tried: 1 created")
	NoError(t, tx.Rollback(t.Context()))
}

// cliManyValues checks that an array that PostgreSQL could not allocate is a rejected line.
func cliManyValues(t *testing.T, bin string) {
	slow.Long(t)
	s, _ := NewCLIEnv(t, bin)
	input := `{"task":"t","payload":[1` + strings.Repeat(",1", 1<<24) + "]}\n" + `{"task":"t"}`
	out := s.Fails(t, 1, input, "1 created, 0 reused, 1 failed", "enqueue", "--ndjson", "-")
	WantInOutput(t, out, "ERROR line 1: payload has more than 16777216 keys and values")
}
