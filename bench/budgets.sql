-- This script sets up the database in which bench/budgets counts the CPU instructions that PostgreSQL executes for each call.

-- The function named "reference" inserts one row without using pgqueue. bench/budgets scales all other instruction counts by this
-- function's count, to cancel out differences between machines. If you change the function, run bench/budgets --update.
create table reference (key text primary key, payload jsonb, created_at timestamptz);
create function reference(key text, payload jsonb) returns void language plpgsql set search_path = public as $$
begin
	insert into reference values (key, payload, now()) on conflict do nothing;
end
$$;

select pgqueue.declare_task('keyed', timeout => '1 minute', active_key_required => true);
select pgqueue.declare_task('windowed', timeout => '1 minute', window_key_required => true, window_length => '1 day');
select pgqueue.declare_task('latest', timeout => '1 minute', active_key_required => true, on_duplicate => 'LATEST');
select pgqueue.declare_task('by_selector', timeout => '1 minute', active_key_selector => '$.order_id');
select pgqueue.declare_task('by_template', timeout => '1 minute', active_key_template => 'order:{$.tenant}:{$.order_id}');
select pgqueue.declare_task('selected', timeout => '1 minute', active_key_selector => '$.order_id',
	resource_keys => array['tenant:{$.tenant}'], fairness_key => 'tenant:{$.tenant}');
select pgqueue.declare_task('keyed', timeout => '1 minute', active_key_required => true, namespace => 'work');

-- Each row of the table "batch" holds the arguments of one batch enqueue. They are built here so that building them does not add to the
-- instruction count. The first six batches are for warm-up calls, which are not measured, so they have only 10 tasks to save time.
create table batch as
select n, count(*)::integer as size, array_agg(n || '-' || i) as keys,
	jsonb_agg(jsonb_build_object('order_id', i, 'tenant', i % 50, 'note', 'deliver to the back door, ring twice, then wait')) as payloads,
	jsonb_agg(jsonb_build_object('traceparent', '00-4bf92f3577b34da6a3ce929d0e0e4736-' || lpad((100 * n + i)::text, 16, '0') || '-01')) as metadata
from generate_series(1, 26) n, generate_series(1, case when n <= 6 then 10 else 100 end) i
group by n
order by n;

create table small_batch as
select s.size, b.n, array(select 'small-' || s.size || '-' || k from unnest(b.keys[:s.size]) k) as keys,
	jsonb_path_query_array(b.payloads, '$[0 to $size - 1]', to_jsonb(s)) as payloads,
	jsonb_path_query_array(b.metadata, '$[0 to $size - 1]', to_jsonb(s)) as metadata
from batch b, (values (2), (8)) s (size);

-- The first statement enqueues tasks that hold active keys, so that later enqueues with the same keys are duplicates.
-- The second adds enough window keys that no B-tree index grows by a level during the measurement. An extra level would change the
-- instruction counts.
select pgqueue.enqueue('keyed', active_key => 'held-' || i) from generate_series(1, 200) i;
select pgqueue.enqueue('windowed', window_key => 'held-' || i) from generate_series(1, 1000) i;

-- These tasks are for the measured claims and completions. They and their worker's lease are in a separate namespace, so that the measured
-- enqueues, in the default namespace, have no worker to notify.
-- Enqueuing the tasks one at a time gives them ascending IDs, so the indexes have the same layout in every run.
select pgqueue.enqueue('keyed', b.payloads -> i, active_key => b.keys[i + 1], metadata => b.metadata -> i, namespace => 'work')
from batch b, generate_series(0, b.size - 1) i;
create table worker as select pgqueue.open_lease('budgets', '1 hour', namespace => 'work') as lease_id;
create table running (size integer, n integer, ids uuid[], lease_numbers integer[], primary key (size, n),
	check (size is not distinct from cardinality(ids)));
insert into running
select s.size, s.n, c.ids, c.lease_numbers
from worker w,
	(select 1, generate_series(1, 26) union all select 100, generate_series(1, 8)) s (size, n),
	lateral (
		select array_agg(t.id), array_agg(t.lease_number) from pgqueue.claim(w.lease_id, max_tasks => s.size, namespace => 'work') t where s.n > 0
	) c (ids, lease_numbers);

-- Two workers wait for tasks, each in a namespace of its own. The first gets none, and the second one at a time. Like most
-- queues, each has a delayed task. A worker's second poll ends its watch for open transactions.
select pgqueue.enqueue('keyed', delay => '1 day', namespace => n) from unnest('{idle,quiet}'::text[]) n;
create table idle_worker as select pgqueue.open_lease('budgets', '1 hour', namespace => 'idle') as lease_id;
create table quiet_worker as select pgqueue.open_lease('budgets', '1 hour', namespace => 'quiet') as lease_id;
select pgqueue.poll(lease_id, wait_for => '1 hour', namespace => 'idle') from idle_worker, generate_series(1, 2);
insert into pgqueue.chore (namespace, name, due_at, position) values ('idle', 'runner of watch', '2030-01-01 00:10:01Z', '{}');
select pgqueue.poll(lease_id, wait_for => '1 hour', namespace => 'quiet') from quiet_worker, generate_series(1, 2);

-- run_tasks enqueues and claims tasks in a namespace. Calls 1 to 6 are for warm-up, so they get just enough tasks to take the same path.
create function run_tasks(ns text, call integer, out ids uuid[], out lease_numbers integer[]) language plpgsql as $$
declare
	tasks constant integer := case when call <= 6 then pgqueue._min_archive_batch() else 100 end;
begin
	perform pgqueue.enqueue('keyed', b.payloads -> i, active_key => call || '-' || i, metadata => b.metadata -> i, namespace => ns)
	from batch b, generate_series(0, tasks - 1) i
	where b.n = 7;
	select array_agg(t.id), array_agg(t.lease_number) into ids, lease_numbers
	from pgqueue.claim(pgqueue.open_lease('budgets', '1 hour', namespace => ns), max_tasks => tasks, namespace => ns) t;
end
$$;
create table to_archive as select n, text 'archive' as namespace, r.* from generate_series(1, 8) n, run_tasks('archive', n) r;

-- A maintenance job runs only once while the clock stands still, so each measured step has its own namespace. The idle ones have an
-- archived task, and no statistics that are about to expire.
create table to_count as select n, 'count-' || n as namespace from generate_series(1, 8) n;
create table idle as select n, 'idle-' || n as namespace from generate_series(1, 16) n;
select pgqueue.enqueue('keyed', namespace => s.namespace) from (table to_count union all table idle) s;
select pgqueue.complete(t.id, t.lease_number, namespace => s.namespace)
from (table to_count union all table idle) s,
	pgqueue.claim(pgqueue.open_lease('budgets', '1 hour', namespace => s.namespace), namespace => s.namespace) t;
select pgqueue.prune_step(s.namespace) from (table to_count union all table idle) s;
delete from pgqueue.statistic where seconds = 1;
select pgqueue.complete_many(r.ids, r.lease_numbers, namespace => c.namespace, archive => true) from to_count c, run_tasks(c.namespace, c.n) r;

vacuum analyze;

-- A worker stays busy with a backlog, in front of which 10,000 index entries await a vacuum.
select pgqueue.enqueue('undeclared', namespace => 'busy') from generate_series(1, 10100);
create table busy_worker as select pgqueue.open_lease('budgets', '1 hour', namespace => 'busy') as lease_id;
select pgqueue.poll(lease_id, 10000, '1 hour', namespace => 'busy') from busy_worker;
select pgqueue.poll(lease_id, 1, '1 hour', namespace => 'busy') from busy_worker;
delete from pgqueue.claim_position where namespace = 'busy';
