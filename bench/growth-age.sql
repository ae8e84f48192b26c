-- The workloads of bench/growth for an old database. Each leaves a table with almost enough dead rows for autovacuum.
set search_path = growth;

-- fill is a PL/pgSQL block that adds the rows k = 1 .. n, of which maintenance will remove the first "dead" ones. rows_by_age has them.
create table aging (position serial, name text primary key, relation regclass, kept integer, fill text);
insert into aging (name, relation, kept, fill) values
	('successful tasks', 'pgqueue.task_history', 500000, $$perform add_history(n, dead, 'SUCCESSFUL', '7 days')$$),
	('failed tasks', 'pgqueue.task_history', 200000, $$perform add_history(n, dead, 'FAILED', '30 days');
		insert into pgqueue.attempt (namespace, task_id, lease_number, attempt, outcome, finished_at, error)
		select namespace, id, 1, 1, 'FAILED', finished_at, 'boom' from pgqueue.task_history where name = 'bulk'$$),
	('windows', 'pgqueue.unique_window', 300000, $$insert into pgqueue.unique_window
		select c.* from (select w from pgqueue.unique_window w limit 1) o, rows_by_age(n, dead, '3 days') r, jsonb_populate_record(o.w,
			jsonb_build_object('key', gen_random_uuid(), 'task_id', pgqueue._new_id(r.at), 'expires_at', r.at + '3 days')) c$$),
	('resource keys', 'pgqueue.resource_key', 200000, $$insert into pgqueue.resource_key (namespace, key, fence)
		select 'default', 'account:' || 1000000 + r.k, extract(epoch from r.at) * 1e6 from rows_by_age(n, dead, '1 hour') r$$),
	('audit entries', 'pgqueue.audit_part', 100000, $$insert into pgqueue.audit_part
		select c.* from (select p from pgqueue.audit_part p limit 1) o,
			rows_by_age(n, dead, pgqueue.get_audit_retention() + pgqueue._audit_max_duration()) r,
			jsonb_populate_record(o.p, jsonb_build_object('id', pgqueue._new_id(r.at))) c$$),
	('a backlog that is being worked off', 'pgqueue.task_live', 200000, $$perform add_many(1, n, '{"active_key": "k#"}');
		perform complete(array(select c.id from pgqueue.claim('{healthy}', '{bulk}', dead / 2) c))$$),
	('a backlog that is expiring', 'pgqueue.task_live', 200000, $$perform add_many(dead + 1, n, '{"expires_after": "1 day"}'),
		add_many(1, dead / 2, '{"run_after": "2000-01-01Z", "expires_at": "2000-01-02Z"}')$$);

create table age_sample (like sample);

-- What workers, scrapes, cron jobs and the web UI keep calling.
create function routine_calls() returns text[] language sql as $$
	select array_agg(name) from scenario.call
	where name in ('enqueue_1', 'poll_idle', 'claim_1', 'complete_1', 'list_causes_all', 'diagnose_1', 'list_counters_scrape')
		or function in ('renew_lease', 'reap_lost', 'wake_step', 'archive_step', 'prune_step', 'maintain', 'metrics', 'list_namespaces',
			'list_queues', 'count_startable', 'list_stuck_handlers', 'list_workers', 'count_states', 'find_tasks', 'list_audit')
$$;

-- Spreads n rows evenly over the past, so that the first "dead" ones are older than the retention. The others have 15 minutes left or more.
create function rows_by_age(n integer, dead integer, retention interval) returns table (k integer, at timestamptz) language sql as $$
	select k, now - retention + (retention - interval '20 minutes') * ((k - dead)::float8 / (n - dead))
		+ case when k > dead then interval '15 minutes' else interval '-1 second' end
	from pgqueue._now() now, generate_series(1, n) k
$$;

create function add_history(n integer, dead integer, status pgqueue.task_status, retention interval) returns void language plpgsql as $$
begin
	insert into pgqueue.task_history (namespace, id, name, queue, priority, max_attempts, run_after, created_at, finished_at, status, payload)
	select 'default', pgqueue._new_id(r.at), 'bulk', 'bulk', 0, 1, r.at, r.at, r.at, status, '{}' from rows_by_age(n, dead, retention) r;
	perform pgqueue.recount_tasks();
end $$;

create function add_many(first integer, last integer, template jsonb) returns void language plpgsql as $$
begin
	perform add(array(select generate_series(k, least(k + 999, last))), template) from generate_series(first, last, 1000) k;
end $$;

create procedure fill_aging(thing text) language plpgsql as $$
declare
	a aging := (select o from aging o where o.name = thing);
	dead integer := 0.95 * a.kept * coalesce(
		(select o.option_value from pg_class c, pg_options_to_table(c.reloptions) o
			where c.oid = a.relation and o.option_name = 'autovacuum_vacuum_scale_factor'),
		current_setting('autovacuum_vacuum_scale_factor'))::float8;
begin
	perform set_clock('-9 minutes');
	execute format('do %L', format('declare n integer := %s; dead integer := %s; begin %s; end', a.kept + dead, dead, substitute(a.fill)));
end $$;

create procedure remove_dead() language plpgsql as $$
begin
	for i in 1 .. 25 loop
		perform set_clock(interval '-8 minutes' + i * interval '10 seconds');
		perform pgqueue.maintain();
		commit;
	end loop;
	call settle();
end $$;
