package operate_test

import (
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// cliPrune checks that prune (L10) previews how many tasks it would delete, and deletes them only after confirmation. It also checks that
// stats shows the retention periods (M2).
func cliPrune(t *testing.T, bin string) {
	s, e := NewCLIEnv(t, bin)
	e.AddFinishedTasks(t, 4, gen.TaskStatusSuccessful, time.Hour)
	e.AddFinishedTasks(t, 2, gen.TaskStatusFailed, time.Hour)
	for _, c := range []struct{ message, args string }{
		{"nothing was done: cannot prompt without a terminal, add --yes", "--retention 0s"},
		{"are mutually exclusive", "--retention 0s --yes --dry-run"},
		{"--json cannot prompt: add --yes to confirm", "--retention 0s --json"},
		{"must not be negative", "--retention -1s --yes"},
	} {
		s.Fails(t, 2, "y\n", c.message, append([]string{"prune"}, strings.Fields(c.args)...)...)
	}
	if out := s.Run(t, "", "prune", "--dry-run"); out != "" {
		t.Errorf("the dry run without old tasks prints %q", out)
	}
	if out := s.Run(t, "", "prune", "--retention", "1m", "--failed-retention", "1m", "--dry-run"); out != "6 tasks to delete:\n\nTASK  SUCCESSFUL  FAILED\nold            4       2\n" {
		t.Errorf("the dry run prints %q", out)
	}
	if out := s.Run(t, "", "prune", "--retention", "1m", "--dry-run", "--json"); out != `{"name":"old","status":"SUCCESSFUL","tasks":4}`+"\n" {
		t.Errorf("the dry run with --json prints %q", out)
	}
	if screen := s.OnTerminal(t, "n\n", "prune", "--retention", "0s"); !strings.HasSuffix(screen, "\nDelete 4 tasks? [y/N] n\npgqueue: nothing was done\n") {
		t.Errorf("after a no the terminal has\n%s", screen)
	}
	if n := e.Tasks(t); n != 6 {
		t.Fatalf("%d tasks are left though nobody said yes", n)
	}
	if screen := s.OnTerminal(t, "y\n", "prune", "--retention", "0s"); !strings.HasSuffix(screen, "[y/N] y\ndeleted 4 tasks, 0 expired windows, 0 stale locks\n") {
		t.Errorf("after a yes the terminal has\n%s", screen)
	}
	if n := e.Tasks(t); n != 2 {
		t.Errorf("%d tasks are left, want those that failed", n)
	}

	Exec(t, e.Pool, "select pgqueue.set_retention('0', task_name => 'mail'), pgqueue.set_retention(failed_retention => '100 years', queue => 'red')")
	const kept = `
kept after finishing: SUCCESSFUL tasks 7d, others 30d
  in queue red: others forever
  of type mail: SUCCESSFUL tasks not at all
`
	if out := s.Run(t, "", "stats"); !strings.HasSuffix(out, kept) {
		t.Errorf("stats prints\n%s", out)
	}
}

// The trigger stands for large tasks on a server that translates its messages. A batch of over ten tasks is cancelled after test.seconds.
func TestM10_PruneShrinksItsBatch(t *testing.T) {
	slow.Long(t)
	NotOnCitus(t, "the test adds a trigger")
	t.Parallel()
	e := NewEnv(t, RealClock)
	e.AddFinishedTasks(t, 15, gen.TaskStatusSuccessful, time.Hour)
	Exec(t, e.Pool, `create function public.costly() returns trigger language plpgsql as $$
		begin
			if (select count(*) from deleted) > 10 then
				perform pg_sleep(current_setting('test.seconds')::integer);
				raise query_canceled;
			end if;
			return null;
		exception when query_canceled then
			raise query_canceled using message = 'storniere Anfrage';
		end $$;
		create trigger costly after delete on pgqueue.task_history referencing old table as deleted execute function public.costly()`)
	cli := func(timeout, seconds string) CLIEnv {
		return CLIWithURL(CLIBinary(t), e.DB.URL("statement_timeout", timeout, "test.seconds", seconds))
	}
	prune := []string{"prune", "--retention", "0s", "--yes", "--namespace", e.NS}
	cli("0", "0").Fails(t, 1, "", "storniere", prune...) // as after pg_cancel_backend
	cli("1h", "0").Fails(t, 1, "", "storniere", prune...)
	if out := cli("3s", "60").Run(t, "", prune...); !strings.HasPrefix(out, "deleted 15 tasks") {
		t.Errorf("prune has printed %q", out)
	}
}
