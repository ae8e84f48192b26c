package sql

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// R1: restoring a dump made with --no-acl leaves every function executable by any role that can use the schema. Even so, a producer must
// not be able to make itself an admin, whichever way the owner then grants it access. renew_grants restores the original privileges.
func TestR1_RestoreWithoutACLs(t *testing.T) {
	slow.Long(t)
	s := newMigratedDatabase(t)
	s.fill(t)
	execute(t, s.as("postgres").connect(t), `do $$ begin create role clerk; exception when duplicate_object or unique_violation then null; end $$`)
	execute(t, s.connect(t), "select pgqueue.grant_producer('clerk')")
	sortedSchemaDump := func(s testDB) string {
		return strings.Join(slices.Sorted(strings.Lines(s.dump(t, "--schema-only"))), "")
	}
	for _, single := range []bool{true, false} { // whether the role "tenant" keeps its grant, which is limited to one namespace
		if !single {
			execute(t, s.connect(t), "select pgqueue.revoke_grants('tenant')")
		}
		text, granted := s.dump(t, "--no-acl"), sortedSchemaDump(s)
		for _, first := range []string{"select pgqueue.renew_grants()", "select pgqueue.grant_producer('clerk')", "grant usage on schema pgqueue to clerk"} {
			restored := newDatabase(t)
			restored.psql(t, text, "-o", os.DevNull)
			owner, clerk := restored.connect(t), restored.as("postgres").connect(t)
			execute(t, owner, first)
			execute(t, clerk, "set role clerk")
			for _, call := range []string{"grant_admin('clerk')", "grant_producer('clerk', 'b')", "revoke_grants('shop')", "renew_grants()", "retry(null)"} {
				var failed *pgconn.PgError
				if _, err := clerk.Exec(t.Context(), "select pgqueue."+call); !errors.As(err, &failed) || failed.Code != "42501" {
					t.Errorf("after %s a producer calls %s: %v", first, call, err)
				}
			}
			execute(t, owner, "select pgqueue.renew_grants()")
			execute(t, clerk, "select pgqueue.enqueue('send')")
			wantSameDump(t, "renewed after "+first, sortedSchemaDump(restored), granted)
		}
	}
}

// U2: until a restore has built the primary keys, calls that rely on them fail, instead of storing rows that collide with the dump's.
func TestU2_RestoreBesideClients(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	calls := []string{
		"enqueue('send', active_key => 'single')",
		"enqueue('send', window_key => 'single', window_length => '1 hour')",
		"enqueue_arrays('{send,send}', active_keys => '{first,second}')",
		"run_job(gen_random_uuid(), 'wake')",
		"declare_task('send')",
	}
	source, s, dump := newMigratedDatabase(t), newDatabase(t), filepath.Join(t.TempDir(), "dump")
	execute(t, source.connect(t), "select pgqueue."+strings.Join(calls, "; select pgqueue."))
	source.mustRun(t, "pg_dump", "-Fc", "-f", dump)

	s.mustRun(t, "pg_restore", "--section=pre-data", dump)
	client := s.connect(t)
	noIndex := regexp.MustCompile(`has no primary key|no unique or exclusion constraint`)
	for _, call := range calls {
		if _, err := client.Exec(t.Context(), "select pgqueue."+call); err == nil || !noIndex.MatchString(err.Error()) {
			t.Errorf("%s before the primary keys exist: %v", call, err)
		}
	}
	s.mustRun(t, "pg_restore", "--section=data", "--section=post-data", dump)
	for _, call := range calls[:3] {
		wantResult(t, client, "select distinct disposition from pgqueue."+call, "REUSED")
	}
}

// U2: new functions could break a schema whose tables match no release, so Migrate only names those that it lacks.
func TestU2_MissingFunctionsOfAnUnknownSchema(t *testing.T) {
	slow.Test(t)
	conn := newMigratedDatabase(t).connect(t)
	defer func(recorded string) { shapes = recorded }(shapes)
	shapes = fmt.Sprintln(len(mustLoad(t)), "task:00000000") + shapes
	execute(t, conn, "drop function pgqueue.get_task")
	if notes := mustMigrate(t, conn, mustLoad(t)); !strings.Contains(notes, "get_task are missing") || !strings.Contains(notes, "different: task.") {
		t.Errorf("Migrate says %q", notes)
	}
	wantResult(t, conn, "select count(*) from pg_proc where proname in ('get_task', '_upgrade_barrier')", "0")
}

// U2: a restore that loses a deadlock against a worker can leave a partition detached.
func TestU2_DetachedPartitionIsReported(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newMigratedDatabase(t)
	s.fill(t)
	conn := s.connect(t)
	schema := s.dump(t, "--schema-only")
	for _, table := range []string{"pgqueue.task_live", "pgqueue.task_history"} {
		execute(t, conn, "alter table pgqueue.task detach partition "+table)
		if err := Migrate(t.Context(), conn); err == nil || !strings.Contains(err.Error(), table+" is not attached") {
			t.Errorf("without %s, Migrate returns %v", table, err)
		}
		s.applyRemedies(t, "server", "CRITICAL Table "+table+" is not attached")
	}
	wantSameDump(t, "after the remedies", s.dump(t, "--schema-only"), schema)
	s.wantQueueWorks(t)
}
