package operate_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// copyWith calls copy_task with further arguments, and returns the ID of the copy.
func (q importEnv) copyWith(id, arguments string) string {
	q.t.Helper()
	return Value[string](q.t, q.Pool, "select task_id::text from pgqueue.copy_task($2, "+arguments+", namespace => $1)", q.NS, id)
}

const (
	keepAsEUR    = `merge_patch => '{"unit":"EUR"}', discard_original => false`
	replaceByEUR = `merge_patch => '{"unit":"EUR"}', discard_original => true`
	replaceByGBP = `merge_patch => '{"unit":"GBP"}', discard_original => true`
	copyAsUSD    = `copy --merge {"unit":"USD"} `
)

// copiedCases runs each case with a FAILED task that has no key.
func copiedCases(t *testing.T, cases map[string]func(q importEnv, id string)) {
	t.Helper()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	for name, run := range cases {
		t.Run(name, func(t *testing.T) {
			q := newImportEnv(t, cli, e, "")
			id := q.send(1, "").ID.String()
			q.failAll()
			run(q, id)
		})
	}
}

func TestQ14_SecondReplacementIsRefused(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	copiedCases(t, map[string]func(importEnv, string){
		"replaced": func(q importEnv, id string) {
			first := q.copyWith(id, replaceByEUR)
			q.says(1, "its copy "+first+" has taken over", "", copyAsUSD+id)
			WantInOutput(q.t, q.run("", copyAsUSD+"--dry-run "+id), "1 because a copy has taken over its work")
			if again := q.copyWith(id, replaceByEUR); again != first {
				q.t.Errorf("the repeated call returns %s, want %s", again, first)
			}
			second := q.copyWith(first, replaceByGBP)
			q.says(1, "its copy "+second+" has taken over", "", copyAsUSD+id)
			q.wantRuns("1GBP")
		},
		"kept, until the copy is discarded": func(q importEnv, id string) {
			first := q.copyWith(id, keepAsEUR)
			q.says(1, "its copy "+first+" has taken over", "", copyAsUSD+id)
			q.run("", "discard "+first)
			q.run("", copyAsUSD+id)
			q.wantRuns("1USD")
		},
	})
}

func TestQ56_CopiedTasks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const retry = "retry --name send --status FAILED,DISCARDED --yes"
	wantVerdict := func(q importEnv, id, want string) {
		q.t.Helper()
		got := Value[string](q.t, q.Pool, "select coalesce(min(verdict), '') from pgqueue.explain_duplicates(array[$2::uuid], $1)", q.NS, id)
		if got != want {
			q.t.Errorf("the verdict is %q, want %q", got, want)
		}
	}
	copiedCases(t, map[string]func(importEnv, string){
		"replaced": func(q importEnv, id string) {
			q.copyWith(id, replaceByEUR)
			wantVerdict(q, id, "DUPLICATE")
			if n := Value[int](q.t, q.Pool, "select count(*) from pgqueue.retry_many(array[$2::uuid], namespace => $1)", q.NS, id); n != 0 {
				q.t.Error("retry_many has revived the original")
			}
			WantInOutput(q.t, q.run("", retry), "1 SKIPPED: a copy has taken over its work")
			q.wantRuns("1EUR")
		},
		"kept": func(q importEnv, id string) {
			q.copyWith(id, keepAsEUR)
			wantVerdict(q, id, "DOUBTFUL")
			q.run("", retry)
			q.wantRuns("1EUR")
			q.run("", retry+" --skip-duplicates=false")
			q.wantRuns("1euro")
		},
		"the discarded copy is selected too": func(q importEnv, id string) {
			q.run("", "discard "+q.copyWith(id, keepAsEUR))
			wantVerdict(q, id, "")
			q.run("", retry)
			q.wantRuns("1EUR")
		},
		"a repeated action that keeps the originals": func(q importEnv, _ string) {
			for range 2 {
				q.run("", copyAsUSD+"--name send --status FAILED,READY --keep-original --yes")
			}
			q.wantRuns("1USD")
		},
	})
}

func TestQ14_CopyBesideReadyOriginalWarns(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	var warnings []string
	config := e.Pool.Config().ConnConfig
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { warnings = append(warnings, n.Message) }
	conn, err := pgx.ConnectConfig(t.Context(), config)
	NoError(t, err)
	defer func() { NoError(t, conn.Close(t.Context())) }()
	for discard, want := range map[string]bool{"null": true, "false": false, "true": false} {
		warnings = nil
		Exec(t, conn, "select pgqueue.copy_task($2, discard_original => "+discard+", namespace => $1)", e.NS, sendItems(t, e, "")[0])
		if strings.Contains(strings.Join(warnings, "\n"), "will both run") != want {
			t.Errorf("with discard_original %s, the warnings are %q", discard, warnings)
		}
	}
}
