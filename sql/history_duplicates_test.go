package sql

import "testing"

// Of the failed tasks, 5,001 are archived, which takes two batches, and one is not. Each key has succeeded since.
const healedOutage = `
	create function outage(first integer, last integer) returns void language sql as $$
		select pgqueue.enqueue_many((
			select jsonb_agg(jsonb_build_object('task_name', 'charge', 'active_key', n::text, 'max_attempts', 1))
			from generate_series(first, last) n));
		select pgqueue.fail_many(array_agg(id), array_agg(lease_number), array_agg('down'::text))
		from generate_series(0, (last - first) / 1000) n, pgqueue.claim(pgqueue.open_lease('w' || n), max_tasks => 1000)$$;
	select outage(1, 5001);
	select pgqueue.archive_step() from generate_series(1, 10);
	select outage(0, 0);
	drop function outage;
	select count(pgqueue.enqueue('charge', active_key => n::text)) from unnest(array[0, 1, 5001]) n;
	select pgqueue.complete(id, lease_number) from pgqueue.claim(pgqueue.open_lease('w'), max_tasks => 3)`

// Q56: a task that failed under schema 46 stays a duplicate when its successor is pruned after the upgrade.
func TestHistoryFailedKeys(t *testing.T) {
	const version = 46
	olderReleases(t)
	old, current := build(t, checkout(t, version), "./cmd/pgqueue"), build(t, "..", "./cmd/pgqueue")
	s := newDatabase(t)
	s.installRelease(t, old, version, "migrate")
	conn := s.connect(t)
	execute(t, conn, healedOutage)
	s.upgradeRelease(t, current, version, "migrate")
	wantResult(t, conn, "select count(*) from pgqueue.failed_key", "5002")
	wantResult(t, conn, "select tasks from pgqueue.prune(retention => '0')", "3")
	wantResult(t, conn, `select string_agg(t.active_key, ' ' order by t.active_key)
		from pgqueue.list_duplicates(array(select id from pgqueue.task)) d join pgqueue.task t on t.id = d`, "0 1 5001")
}
