package sql

import (
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
)

func TestPartitioningKeepsTasksVisible(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	conn := newDatabase(t).connect(t)
	mustMigrate(t, conn, mustLoad(t)[:4])
	execute(t, conn, `
		insert into pgqueue.task (namespace, id, name, queue, status, claimable, priority, max_attempts, run_after, created_at, finished_at, payload, lease_id)
		select 'default', gen_random_uuid(), 't', 'q', 'DISCARDED', false, 0, 1, now(), now(), now(), '1', case when n % 2 = 0 then gen_random_uuid() end
		from generate_series(1, 2500) n;
		create view public.report as select count(*) as tasks from pgqueue.task;
		create materialized view public.copy as select id from pgqueue.task;
		grant select (id) on pgqueue.task to pg_monitor;
		create table public.mine (namespace text collate "C", id uuid, foreign key (namespace, id) references pgqueue.task on delete cascade)`)
	if err := Migrate(t.Context(), conn); err == nil || !strings.Contains(err.Error(), "foreign keys reference pgqueue.task") {
		t.Fatalf("with a foreign key: %v", err)
	}
	execute(t, conn, "drop table public.mine")
	if notes := mustMigrate(t, conn, mustLoad(t)); !strings.Contains(notes, "copy now reads") || strings.Contains(notes, "report") {
		t.Errorf("the notes should name only the materialized view: %q", notes)
	}
	wantAnswer(t, conn, "select has_column_privilege('pg_monitor', 'pgqueue.task', 'id', 'select')::integer", "1")
	for _, step := range []struct{ call, archived string }{
		{"select pgqueue.maintain(max_tasks => 400)", "400"}, {"call pgqueue.maintain_all(batch => 400)", "2500"},
	} {
		execute(t, conn, step.call)
		wantAnswer(t, conn, "select count(*) from pgqueue.task_history", step.archived)
		wantAnswer(t, conn, "select tasks from public.report", "2500")
		wantAnswer(t, conn, "select discarded from pgqueue.queue_stats()", "2500")
	}
}
