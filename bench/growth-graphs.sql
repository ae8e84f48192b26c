-- This script defines and runs the workloads of bench/growth --graphs, which shows how the cost of groups and resource keys grows with their size.
set synchronous_commit = off;
create table sample (work text, size integer, cpu_ms numeric, pages numeric);

create function cpu_ms() returns numeric language sql as $$ select split_part(pg_read_file('/proc/self/schedstat'), ' ', 1)::numeric / 1e6 $$;

create procedure measure(work text, size integer, query text) language plpgsql as $$
declare
	before numeric;
	plan jsonb;
begin
	commit;
	perform pg_sleep(0.001); -- the kernel updates the CPU time when the process sleeps
	before := cpu_ms();
	execute 'explain (analyze, buffers, timing off, format json) ' || query into plan;
	perform pg_sleep(0.001);
	insert into sample values (work, size, cpu_ms() - before, (plan #> '{0,Plan,Shared Hit Blocks}')::numeric + (plan #> '{0,Plan,Shared Read Blocks}')::numeric);
	commit;
end $$;

create function expect(status text, tasks integer) returns void language plpgsql as $$
begin
	assert (select count(*) from pgqueue.task_view t where t.status::text = expect.status) = tasks, format('expected %s %s tasks', tasks, status);
	truncate pgqueue.task, pgqueue.group_member, pgqueue.group_check, pgqueue.resource_key, pgqueue.resource_state, pgqueue.resource_start;
end $$;

create function work(lease uuid, tasks integer) returns bigint language sql as $$
	select count(*) from (select array_agg(id) ids, array_agg(lease_number) numbers from pgqueue.claim(lease, max_tasks => tasks)) c, pgqueue.complete_many(ids, numbers)
$$;

create procedure graphs(n integer) language plpgsql as $$
declare
	lease uuid := pgqueue.open_lease('bench', '1 hour');
	items jsonb;
	class text;
begin
	select jsonb_agg(jsonb_build_object('task_name', 't', 'max_attempts', 1, 'after', case when i > 1 then array[i - 1] end)) into items from generate_series(1, n) i;
	call measure('enqueue a chain', n, format('select from pgqueue.enqueue_many(%L)', items));
	call measure('fail its head', n, format('select pgqueue.fail(id, lease_number, ''x'') from pgqueue.claim(%L)', lease));
	call measure('finish the cascade', n, 'select pgqueue.wake_step(max_steps => 1000)');
	perform expect('DISCARDED', n - 1);

	select jsonb_agg(jsonb '{"task_name": "t"}') || jsonb_build_object('task_name', 'last', 'after', array_agg(i)) into items from generate_series(1, n) i;
	call measure('enqueue a fan-in', n, format('select from pgqueue.enqueue_many(%L)', items));
	call measure('run the fan-in', n, format('select work(%L, 100) from generate_series(0, %s)', lease, n / 100));
	perform expect('SUCCESSFUL', n + 1);

	perform pgqueue.declare_scope('rated:*', capacity => 1, rate => 1000, per => '1 hour');
	foreach class in array '{plain,rated}'::text[] loop
		perform pgqueue.enqueue_many(jsonb_agg(jsonb_build_object('task_name', 't', 'resource_keys', array[class || ':' || greatest(i, 2)]))) from generate_series(1, n) i;
		call measure(format('claim, one %s key full', class), n, format('select from pgqueue.claim(%L, max_tasks => %s)', lease, n));
		perform expect('RUNNING', n - 1);
	end loop;
	perform pgqueue.enqueue_many(jsonb_agg(jsonb '{"task_name": "t", "resource_keys": ["k"]}')) from generate_series(1, n);
	call measure('claim, all of one key', n, format('select from pgqueue.claim(%L, max_tasks => %s)', lease, n));
	perform expect('RUNNING', 1);
end $$;

create procedure members(n integer) language plpgsql as $$
declare
	lease uuid := pgqueue.open_lease('bench', '1 hour');
	last uuid := (pgqueue.open_group('{"task_name": "last"}')).task_id;
	place text;
	query text;
begin
	perform from pgqueue.enqueue_arrays(array_fill('t'::text, array[n]), group_id => last);
	perform pgqueue.seal_group(last, true);
	foreach place in array '{middle,last}'::text[] loop
		for i in 1 .. n / 500 loop
			perform work(lease, case when i = 1 then 248 else 250 end);
			commit;
		end loop;
		-- Claim and complete one task as a warm-up, so that the measured call uses cached query plans.
		perform pgqueue.complete(id, lease_number) from pgqueue.claim(lease);
		select format('select pgqueue.complete(%L, %s)', id, lease_number) into query from pgqueue.claim(lease);
		call measure(format('complete the %s member', place), n, query);
	end loop;
	perform pgqueue.wake_step(max_steps => 10), work(lease, 1);
	perform expect('SUCCESSFUL', n + 1);
end $$;

select c from generate_series(1, :rounds) r, unnest(array['call graphs(1000)', 'call graphs(10000)', 'call members(1000)', 'call members(100000)']) c order by r \gexec

with median as (
	select work, size, percentile_disc(0.5) within group (order by cpu_ms) as cpu_ms, percentile_disc(0.5) within group (order by pages) as pages
	from sample
	group by work, size
)
select s.work, l.size, round(s.cpu_ms, 1) as "ms at 1000", round(l.cpu_ms, 1) as ms, round(l.cpu_ms / s.cpu_ms, 1) as ratio,
	s.pages as "pages at 1000", l.pages, round(l.pages / s.pages, 1) as ratio
from median s
join median l on l.work = s.work and l.size > s.size
order by l.size, s.work;
