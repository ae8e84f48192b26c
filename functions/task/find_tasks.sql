create or replace function pgqueue.find_tasks(
	statuses text[] default null,
	task_name text default null,
	queue text default null,
	active_key text default null,
	error text default null,
	payload text default null,
	created_from timestamptz default null,
	created_before timestamptz default null,
	max_tasks integer default null,
	before uuid default null,
	namespace text default null)
returns pgqueue.task_page
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
as $$
declare
	v_namespace text := pgqueue._authorized('find_tasks', find_tasks.namespace);
	v_statuses text[] := coalesce(find_tasks.statuses, enum_range(null::pgqueue.task_status)::text[]);
	v_max integer := coalesce(find_tasks.max_tasks, 50);
	v_unknown text[] := array(select unnest(v_statuses) except select unnest(enum_range(null::pgqueue.task_status))::text);
	-- These have attempts, and few others do.
	v_by_attempts boolean := v_statuses <@ array['FAILED', 'LOST'];
	v_from uuid := pgqueue._first_id(coalesce(find_tasks.created_from, 'epoch'));
	v_before uuid := least(find_tasks.before, pgqueue._first_id(coalesce(find_tasks.created_before, '9999-01-01')));
	-- No index knows the status, so a call looks at one stretch of tasks after the other until its time is up. A stretch is short
	-- because each of its tasks may be a read from the disk.
	v_stretch constant integer := 250;
	v_until timestamptz := pgqueue._now() + interval '20 milliseconds';
	v_found uuid[];
	v_page pgqueue.task_page := (array[]::uuid[], null::uuid);
begin
	if v_max not between 1 and 10000 then
		raise exception using errcode = '22023', message = format('max_tasks is %s, it must be from 1 to 10000', v_max);
	elsif cardinality(v_unknown) > 0 then
		raise exception using errcode = '22023', message = format('statuses has %s, valid values are %s', to_jsonb(v_unknown[1]),
			array_to_string(enum_range(null::pgqueue.task_status), ', '));
	end if;
	loop
		select
			array_agg(c.id order by c.id desc) filter (where c.status::text = any (v_statuses)
				and c.name = coalesce(find_tasks.task_name, c.name) and c.queue = coalesce(find_tasks.queue, c.queue)
				and (find_tasks.active_key is null or c.active_key = find_tasks.active_key)
				and (find_tasks.payload is null or position(find_tasks.payload in c.payload::text) > 0)
				and (find_tasks.error is null or find_tasks.error = (
					select pgqueue._error_kind(h.error) from pgqueue.attempt h where h.namespace = v_namespace and h.task_id = c.id order by h.lease_number desc limit 1))),
			(array_agg(c.id order by c.id desc))[v_stretch]
		into v_found, v_page.next_id
		from (
			(
				select t.id, t.status, t.name, t.queue, t.active_key, t.payload
				from pgqueue.task t
				where not v_by_attempts and t.namespace = v_namespace and t.id >= v_from and t.id < v_before
				order by t.id desc
				limit v_stretch
			)
			union all
			select a.task_id, t.status, t.name, t.queue, t.active_key, t.payload
			from (
				select distinct n.task_id
				from pgqueue.attempt n
				where v_by_attempts and n.namespace = v_namespace and n.task_id >= v_from and n.task_id < v_before
				order by n.task_id desc
				limit v_stretch
			) a
			left join lateral (select h.* from pgqueue.task h where h.namespace = v_namespace and h.id = a.task_id limit 1) t on true
		) c;
		v_page.task_ids := v_page.task_ids || v_found;
		if cardinality(v_page.task_ids) >= v_max then
			v_page.task_ids := v_page.task_ids[:v_max];
			v_page.next_id := v_page.task_ids[v_max];
			return v_page;
		end if;
		exit when v_page.next_id is null or pgqueue._now() > v_until;
		v_before := v_page.next_id;
	end loop;
	return v_page;
end
$$;
comment on function pgqueue.find_tasks is
'Searches for tasks, newest first, and returns their IDs; use list_tasks for details. Each call scans for at most about 20 ms, or roughly 10,000 cached tasks, so a page can be short or empty. Continue until next_id is null.
statuses: for example {FAILED,LOST}; default all. task_name, queue, active_key: exact matches; default any. explain_key finds a key''s holder faster. error: the last attempt''s error, as returned by list_errors. payload: a substring of the payload''s text, such as "order_id": 42. created_from, created_before: inclusive and exclusive bounds on the creation time. max_tasks: 1 to 10000, default 50. before: the previous page''s next_id. namespace: default ''default''. Errors: 22023 bad argument.';
