package sql

import (
	"regexp"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// A function's body is parsed with its caller's settings. A backslash in a plain literal depends on standard_conforming_strings, and null
// in an array literal on array_nulls.
func TestLiteralsDoNotDependOnSettings(t *testing.T) {
	const (
		plain   = `'(?:[^']|'')*'`
		escaped = `'(?:[^'\\]|''|\\.)*'`
		newLine = `[ \t]*(?:--[^\n]*)?\n(?:\s|--[^\n]*\n)*` // a literal that follows continues the one before, and shares its E
		frozen  = `psql lists the others with \df`          // in the schema's comment, which a released migration sets
	)
	token := regexp.MustCompile(`(?s)--[^\n]*|/\*.*?\*/|\bE` + escaped + `(?:` + newLine + escaped + `)*|(` + plain + `)`)
	nullElement := regexp.MustCompile(`(?i)^'\{(.*,)? *null *(,.*)?\}'$`)
	for _, text := range []string{must(t)(Script()), must(t)(UpgradeScript(3)), must(t)(UninstallScript())} {
		for _, match := range token.FindAllStringSubmatch(text, -1) {
			switch literal := match[1]; {
			case strings.Contains(literal, `\`) && !strings.Contains(literal, frozen):
				t.Errorf("write %s as E'...', and double its backslashes", literal)
			case nullElement.MatchString(literal):
				t.Errorf("write %s as array[...]", literal)
			}
		}
	}
}

// A repair reads the backlog once, even if the table has never been analyzed.
func TestRepairWithoutStatistics(t *testing.T) {
	slow.Long(t)
	const tasks = 40000
	conn, loaded := newMigratedDatabase(t).connect(t), mustLoad(t)
	execute(t, conn, `alter table pgqueue.task_live set (autovacuum_enabled = off);
		select from generate_series(1, 8) i, pgqueue.enqueue_arrays(array_fill('t' || i, '{5000}'));
		create function pgqueue._after_043_repair_requeued(p_position jsonb) returns jsonb language plpgsql as 'begin end'`)
	const rowsRead = "select seq_tup_read + idx_tup_fetch from pg_stat_xact_user_tables where relid = 'pgqueue.task_live'::regclass"
	execute(t, conn, "begin")
	before := value[int](t, conn, rowsRead)
	execute(t, conn, must(t)(upgradeScript(nextRelease(t, loaded), len(loaded), "upgrade.sql")))
	if read := value[int](t, conn, rowsRead) - before; read < tasks || read > tasks+100 {
		t.Errorf("the upgrade reads %d rows of %d", read, tasks)
	}
}

// Row security applies to the functions only if it is forced, and if their owner is not a superuser.
func TestDiagnoseForcedRowSecurity(t *testing.T) {
	conn := newMigratedDatabase(t).connect(t)
	const remedies = "select coalesce(string_agg(remedy, ' '), '') from pgqueue.diagnose() where severity = 'CRITICAL'"
	execute(t, conn, "alter table pgqueue.queue enable row level security")
	wantResult(t, conn, remedies, "")
	execute(t, conn, "alter table pgqueue.queue force row level security")
	wantResult(t, conn, remedies, "`alter table pgqueue.queue no force row level security`")
	execute(t, conn, "create policy everything on pgqueue.queue using (true)")
	wantResult(t, conn, remedies, "")
}
