-- The workloads of bench/growth. Each "thing" is something that can accumulate. It is added to the fixture of package
-- integration/scenario, first in its usual number and then in ten times that, and every example call of that package is measured.
create schema growth;
set search_path = growth;

-- fill is a PL/pgSQL block that adds n things. i is an array of n numbers that no earlier call has used, and ids is free for any use.
-- {name} is a placeholder of the fixture.
create table thing (position serial, name text primary key, usual integer, fill text);
insert into thing (name, usual, fill) values
	-- In a queue
	('due tasks', 2000, $$perform add(i, '{"queue": "shared"}')$$),
	('delayed tasks', 2000, $$perform add(i, '{"queue": "shared", "delay": "30 days", "expires_after": "1 day", "active_key": "k#"}')$$),
	('delayed tasks with fairness keys', 2000, $$perform add(i, '{"queue": "fair", "delay": "30 days", "fairness_key": "k#"}')$$),
	('running tasks', 2000, $$perform start(i, '{"active_key": "k#"}')$$),
	('running tasks of the caller', 100, $$perform start(i, '{}', '{lease}')$$),
	('retrying tasks', 2000, $$perform fail(start(i, '{"backoff": "1 day", "max_backoff": "1 day"}'))$$),
	('suspended tasks', 1000, $$ids := start(i, '{}');
		perform pgqueue.await_signal(id, 1, 'other', '1 day'), pgqueue.snooze(id, 1, '1 day') from unnest(ids) id$$),
	('paused tasks', 2000, $$perform add(i, '{"queue": "shared", "task_name": "held"}'); perform pgqueue.wake_step(max_steps => 1000)$$),
	('expired tasks', 2000, $$perform add(i, '{"queue": "shared", "run_after": "2000-01-01Z", "expires_at": "2000-01-02Z"}')$$),
	('expired tasks with fairness keys', 2000,
		$$perform add(i, '{"queue": "fair", "fairness_key": "a", "run_after": "2000-01-01Z", "expires_at": "2000-01-02Z"}')$$),
	('finished tasks, not archived', 2000, $$perform complete(start(i, '{}'))$$),
	('archived tasks', 2000, $$perform complete(start(i, '{"active_key": "k#"}')); perform archive()$$),
	('archived failures', 2000, $$perform fail(start(i, '{"max_attempts": 1}')); perform archive()$$),
	('archived tasks that had failed once', 2000, $$ids := start(i, '{}'); perform fail(ids);
		perform pgqueue.discard(id) from unnest(ids) id; perform archive()$$),
	-- Under a key
	('tasks blocked by one resource key', 2000, $$perform start(i, '{"resource_keys": ["theirs"]}')$$),
	('holders of one resource key', 99, $$perform pgqueue.declare_scope('mine', i[n] + 1);
		perform start(i, '{"resource_keys": ["mine"]}')$$),
	('starts under one rate', 1000, $$perform pgqueue.declare_scope('mine', 1000, 100000, '1 day');
		for k in 0 .. n / 500 - 1 loop
			perform set_clock(interval '-9 minutes' + i[500 * k + 1] * interval '10 ms');
			perform complete(start(i[:500], '{"resource_keys": ["mine"]}'));
		end loop;
		perform archive()$$),
	('tasks in one sequence', 2000, $$perform add(i, '{"sequence_key": "mine"}')$$),
	('archived tasks of one active key', 200, $$perform pgqueue.discard(scenario.add('default', '{"active_key": "failed"}')) from unnest(i);
		perform archive()$$),
	-- In one task
	('attempts of one task', 100, $$insert into pgqueue.attempt (namespace, task_id, lease_number, attempt, outcome, finished_at, error)
		select 'default', id, -k, 1, 'FAILED', pgqueue._now(), 'boom' from unnest('{{running},{failed},{asleep}}'::uuid[]) id, unnest(i) k$$),
	('steps of one task', 99, $$perform pgqueue.save_step('{running}', 1, 's' || k, to_jsonb(repeat('x', 200))) from unnest(i) k;
		insert into pgqueue.step
		select (jsonb_populate_record(s, '{"task_id": "{asleep}"}')).* from pgqueue.step s
		where s.task_id = '{running}' and s.name in (select 's' || k from unnest(i) k)$$),
	('signals of one task', 99, $$perform pgqueue.send_signal('s' || k, to_jsonb(repeat('x', 200)), id)
		from unnest('{{running},{asleep}}'::uuid[]) id, unnest(i) k; perform pgqueue.wake_step(max_steps => 1000)$$),
	('children of one task', 1000, $$perform pgqueue.spawn_children('{running}', 1, 'd' || i[1], items(i, '{}'))$$),
	('siblings of one task', 1000, $$ids := start('{0}', '{}');
		perform pgqueue.spawn_children(ids[1], 1, 'c', items(i, '{"queue": "siblings"}') || '{"task_name": "t", "active_key": "mine"}');
		perform pgqueue.await_children(ids[1], 1, 'all', 'c', '1 day'), pgqueue.snooze(ids[1], 1, '1 day')$$),
	('members of one group', 1000, $$perform add(i, '{}', '{group}')$$),
	('groups of one member', 100, $$perform pgqueue.enqueue_many('[{"task_name": "t", "active_key": "mine"}, {"task_name": "bulk", "after": [1]}]')
		from unnest(i)$$),
	('copies of one task', 100, $$
		-- They are discarded, because a task with a pending copy cannot be replaced.
		perform pgqueue.discard((pgqueue.copy_task('{ready}', to_jsonb(-k), discard_original => false)).task_id) from unnest(i) k;
		perform archive()$$),
	('actions on one task', 100, $$perform pgqueue._audit('default', 'run_now', jsonb_build_object('n', k), '{{ready}}') from unnest(i) k$$),
	-- In the namespace
	('windows', 2000, $$perform complete(start(i, '{"window_key": "k#", "window_length": "1 day"}')); perform archive()$$),
	('groups', 1000, $$perform pgqueue.enqueue_many(pairs(n, '{"task_name": "bulk"}', '{"task_name": "bulk"}'))$$),
	('sequences', 1000, $$perform add(i, '{"sequence_key": "k#"}'), add(i, '{"sequence_key": "k#"}')$$),
	('halted sequences', 1000, $$perform fail(start(i, '{"sequence_key": "k#", "max_attempts": 1}')); perform archive()$$),
	('groups with members past their retention', 1000, $$perform pgqueue.set_retention('1 second', task_name => 'bulk');
		perform pgqueue.enqueue_many(pairs(n, '{"task_name": "bulk", "queue": "bulk"}', '{"task_name": "bulk", "delay": "1 day"}'));
		perform complete(array(select c.id from pgqueue.claim('{healthy}', '{bulk}', n) c)); perform pgqueue.wake_step(max_steps => 1000);
		perform archive(), set_clock('-8 minutes'); perform pgqueue._prune('default', pgqueue._now(), null, 100000, false)$$),
	('idle resource keys', 1000, $$perform complete(start(i, '{"resource_keys": ["k#"]}')); perform archive()$$),
	('full resource keys', 1000, $$perform start(i, '{"resource_keys": ["k#"]}'); perform start(i, '{"resource_keys": ["k#"]}')$$),
	('declared limits', 1000, $$perform pgqueue.declare_scope('k' || k, 2) from unnest(i) k$$),
	('fairness keys', 990, $$perform add(i, '{"queue": "fair", "fairness_key": "k#"}')$$),
	('fairness weights', 1000, $$perform pgqueue.set_fairness_weight('k' || k, 2) from unnest(i) k$$),
	('pauses', 99, $$perform pgqueue.pause_tasks(fairness_key => 'k' || k) from unnest(i) k$$),
	('queues', 100, $$perform pgqueue.claim('{healthy}', array(select 'q' || k from unnest(i) k), 1, '1 hour');
		ids := add(i, '{"queue": "q#"}');
		perform pgqueue.claim('{healthy}', array(select 'q' || k from unnest(i) k), n);
		perform complete(ids), archive(), add(i, '{"queue": "q#"}')$$),
	('task types', 100, $$perform pgqueue.declare_task('t' || k, max_attempts => 3) from unnest(i) k;
		perform complete(start(i, '{"task_name": "t#"}')), archive()$$),
	('schedules', 1000, $$perform pgqueue.declare_schedule('s' || k, '{"task_name": "bulk"}', every => '1 day') from unnest(i) k$$),
	('open leases', 100, $$perform pgqueue.open_lease('w' || k, '1 day') from unnest(i) k$$),
	('leases of lost workers', 100, $$perform pgqueue.open_lease('w' || k, '10 seconds') from unnest(i) k;
		perform set_clock('-8 minutes'); perform pgqueue.reap_lost() from generate_series(1, 20)$$),
	('audit entries', 1000, $$perform pgqueue._audit('default', 'retry', jsonb_build_object('n', k), array[gen_random_uuid()])
		from unnest(i) k$$),
	('other namespaces', 100, $$perform scenario.add('n' || k, '{}'), pgqueue.open_lease('w', '1 day', namespace => 'n' || k) from unnest(i) k$$);

-- Calls that package scenario lacks.
insert into scenario.call values
	('metrics', 'metrics', 'select from pgqueue.metrics', false),
	('counters', 'counters', 'select from pgqueue.counters', false),
	('list_counters_scrape', 'list_counters', 'select pgqueue.list_counters(include_pending => false)', false),
	('claim_any', 'claim', $$select pgqueue.claim('{lease}', '{*}', 5)$$, false),
	('claim_other_types', 'claim', $$select pgqueue.claim('{picky}', '{shared}', 5)$$, false),
	('poll_idle', 'poll', $$select pgqueue.poll('{picky}', 5, '6 s')$$, false),
	('claim_limited', 'claim', $$select from pgqueue.enqueue('t', queue => 'limited', resource_keys => '{mine}') e,
		pgqueue.claim('{lease}', array[e.queue])$$, false),
	('await_children_newest', 'await_children', $$select pgqueue.await_children('{running}', 1, 'all', (select s.name from pgqueue.step s
		where s.namespace = 'default' and s.task_id = '{running}' and s.name >= 'c' and s.group_id is not null
		order by s.name desc limit 1), '1 hour')$$, false),
	('list_causes_all', 'list_causes', 'select pgqueue.list_causes()', false),
	('find_tasks_retrying', 'find_tasks', $$select pgqueue.find_tasks('{RETRYING}', max_tasks => 5)$$, false),
	('find_tasks_running', 'find_tasks', $$select pgqueue.find_tasks('{RUNNING}', max_tasks => 5)$$, false),
	('find_tasks_blocked', 'find_tasks', $$select pgqueue.find_tasks('{BLOCKED}', max_tasks => 5)$$, false);

-- The scenarios of these two would delete all finished tasks, which says nothing about the cost of keeping them.
update scenario.call set statement = format('select pgqueue.%s(max_tasks => 1000, namespace => %L)', function, 'default')
where function in ('prune', 'maintain');
-- A task that has a copy cannot be replaced, and one of the things is copies of {ready}.
update scenario.call set statement = $$select pgqueue.replace_originals('[{"task_name": "t", "origin": {"id": "{failed}"}}]')$$
where function = 'replace_originals';
-- These work on the catalog, or exist to read every row.
delete from scenario.call where function ~ 'grant|^distribute$|^check_invariants$|^recount_tasks$';

-- The lease "picky" has a type that no task has.
create table fixture as
select scenario.fixture('default', false) || jsonb_build_object('picky', pgqueue.open_lease('picky', '1 day', task_names => '{none}')) as names,
	now() as built_at;
create table sample (thing text, size integer, call text, pages bigint);

create function substitute(template text) returns text language plpgsql as $$
declare
	name record;
begin
	for name in select e.* from fixture, jsonb_each_text(names) e loop
		template := replace(template, '{' || name.key || '}', name.value);
	end loop;
	return template;
end $$;

-- Sets the clock relative to the fixture's time, so that no result depends on how long the run takes.
create function set_clock(ahead interval) returns text language sql as $$
	select set_config('scenario.ahead', (built_at + ahead - clock_timestamp())::text, true) from fixture
$$;

-- In a template, # stands for each of the numbers.
create function items(numbers integer[], template jsonb) returns jsonb language sql as $$
	select jsonb_agg(replace(('{"task_name": "bulk", "queue": "bulk"}' || template)::text, '#', k::text)::jsonb) from unnest(numbers) k
$$;

-- Returns the items of n groups of one member each.
create function pairs(n integer, member jsonb, dependent jsonb) returns jsonb language sql as $$
	select jsonb_agg(case when k % 2 = 1 then member else dependent || jsonb_build_object('after', array[k - 1]) end order by k)
	from generate_series(1, 2 * n) k
$$;

create function add(numbers integer[], template jsonb, group_id uuid default null) returns uuid[] language sql as $$
	select array_agg(r.task_id) from pgqueue.enqueue_many(items(numbers, template), group_id => group_id) r
$$;

create function start(numbers integer[], template jsonb, lease uuid default substitute('{healthy}')::uuid) returns uuid[] language plpgsql as $$
declare
	ids uuid[] := add(numbers, template);
begin
	perform pgqueue.claim(lease, '{bulk}', 2000) from generate_series(1, cardinality(ids), 2000);
	return ids;
end $$;

create function complete(ids uuid[]) returns void language plpgsql as $$
begin
	perform pgqueue.complete_many(ids, array_fill(1, array[cardinality(ids)]));
end $$;

create function fail(ids uuid[]) returns void language plpgsql as $$
begin
	perform pgqueue.fail_many(ids, array_fill(1, array[cardinality(ids)]), array_fill('boom'::text, array[cardinality(ids)]));
end $$;

create function archive() returns void language plpgsql as $$
begin
	while pgqueue._archive_step('default', 'infinity', 5000) loop
	end loop;
end $$;

-- As with a worker running: archiving is not overdue, pruning has its bounds, and claims that find nothing could save a position.
create procedure settle() language plpgsql as $$
begin
	perform set_clock('0.9 seconds');
	update pgqueue.chore set due_at = pgqueue._now() where name = 'archive';
	perform pgqueue._renew_prune_bounds('default', pgqueue._now(), true);
	perform pgqueue.claim(substitute('{picky}')::uuid, '{shared}');
end $$;

-- Adds the things with the numbers first to last.
create procedure fill(thing text, first integer, last integer) language plpgsql as $$
begin
	perform set_clock('-9 minutes');
	execute format('do %L', format('declare i integer[] := array(select generate_series(%s, %s)); n integer := cardinality(i); ids uuid[];
		begin %s; end', first, last, (select substitute(t.fill) from thing t where t.name = thing)));
	commit;
	call settle();
end $$;

create function pages(relations oid[]) returns bigint language sql as $$
	select sum(pg_stat_get_xact_blocks_fetched(r)) from unnest(relations) r
$$;

-- Runs each call and rolls it back. It records the pages that the call read or wrote in the queue's tables and indexes. The calls that only
-- read come first, and those of maintenance last, because a rollback leaves dead rows. calls: their names; null for all.
create procedure measure(thing text, size integer, calls text[] default null) language plpgsql as $$
declare
	relations oid[] := array(select oid from pg_class where relnamespace = 'pgqueue'::regnamespace and relkind in ('r', 'i'));
	c record;
	before bigint;
	after bigint;
begin
	for c in
		select s.name, s.tuned, substitute(s.statement) as statement
		from scenario.call s
		left join pg_proc p on p.pronamespace = 'pgqueue'::regnamespace and p.proname = s.function
		where calls is null or s.name = any (calls)
		order by p.provolatile is not distinct from 'v',
			array_position('{close_lease,pause_tasks,reap_lost,release_stale,archive_step,wake_step,prune_step,run_job,drain_step,prune,maintain}',
				s.function) nulls first, s.name
	loop
		begin
			if c.tuned then
				perform scenario.tune('default');
			end if;
			perform set_clock('1 second');
			before := pages(relations);
			execute c.statement;
			after := pages(relations);
			raise sqlstate 'UNDO0';
		exception when sqlstate 'UNDO0' then
			insert into sample values (thing, size, c.name, after - before);
		end;
		commit;
	end loop;
end $$;
