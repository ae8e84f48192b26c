create or replace function pgqueue.retry_many(
	task_ids uuid[],
	skip_duplicates boolean default null,
	namespace text default null)
returns setof uuid
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('retry_many', retry_many.namespace);
	v_given constant uuid[] := pgqueue._check_repair_ids(retry_many.task_ids);
	v_now timestamptz := pgqueue._now();
	v_candidates uuid[];
	v_keys uuid[];
	v_taken uuid[];
	v_ids uuid[];
	v_unused record;
	v_live uuid[];
	v_archived tid[];
	v_queues text[];
begin
	select s.ids, s.lock_keys into v_candidates, v_keys from pgqueue._simple_retries(v_namespace, retry_many.task_ids, v_now) s;
	v_taken := pgqueue._take_unused_keys(v_namespace, v_candidates, v_keys);
	select l.ids into v_ids
	from pgqueue._lock_unrelated(v_namespace,
		array(select i.id from unnest(v_candidates, v_keys) i (id, key) where i.key is null union all select unnest(v_taken) order by 1),
		'{FAILED,LOST,DISCARDED}') l;
	v_now := pgqueue._now();
	-- No request can take the keys any more, so this verdict is final. The other tasks count as selected, as they do in list_retryable.
	if v_ids is not null and retry_many.skip_duplicates is not false then
		v_ids := array(
			select unnest(v_ids)
			except
			select d.task_id
			from pgqueue._explain_duplicates(v_namespace, v_ids || array(
				select i.id from (select unnest(v_given) except select unnest(v_ids)) i (id)
				cross join lateral pgqueue._retry_obstacles(v_namespace, i.id, v_now) o
				where o.retryable), v_now) d
			where d.verdict <> 'NEEDED');
	end if;
	-- A task may have been changed, or even have run again, before it was locked.
	select array_agg(i.id order by i.id), array_agg(i.id) filter (where not t.archived), array_agg(t.row_id) filter (where t.archived)
	into v_ids, v_live, v_archived
	from unnest(v_candidates, v_keys) i (id, key)
	cross join lateral (
		select o.ctid as row_id, o.claimable is null as archived from pgqueue.task o
		where o.namespace = v_namespace and o.id = i.id
			and (o.lock_key is not distinct from i.key and {{ template "needs no option" "v_now" }}) is true
		limit 1
	) t
	where (i.id in (select unnest(v_ids))) is true;
	select array_agg(i.id order by i.id) as ids, array_agg(i.key) as keys into v_unused
	from unnest(v_candidates, v_keys) i (id, key)
	where (i.id in (select unnest(v_taken) except select unnest(v_ids))) is true;
	if v_unused.ids is not null then
		perform pgqueue._give_up_keys(v_namespace, v_unused.ids, v_unused.keys);
	end if;
	if v_ids is null then
		return;
	end if;
	perform pgqueue._reopen_locked(v_namespace, v_live, v_archived);
	with revived as (
		update pgqueue.task_live t
		set {{ template "revived columns" }},
			run_after = v_now, claimable = true, requeued_at = v_now
		where t.namespace = v_namespace and t.ctid = any (array(
			select r.row_id from unnest(v_ids) i (id)
			cross join lateral (
				select o.ctid as row_id from pgqueue.task_live o where o.namespace = v_namespace and o.id = i.id limit 1
			) r))
		returning t.queue
	)
	select array_agg(distinct r.queue::text) into v_queues from revived r;
	perform pgqueue._notify(v_namespace, q) from unnest(v_queues) n, pgqueue._queues_to_notify(v_namespace, n, v_now, v_now) q;
	-- A task may have joined a group since it was read.
	perform pgqueue._notify(v_namespace, q)
	from pgqueue._advance_groups(v_namespace, v_ids, null, 'RETRY', 2147483647) a, unnest(a.woken) q;
	perform pgqueue._audit(v_namespace, 'retry', null, v_ids);
	return query select unnest(v_ids);
end
$$;
comment on function pgqueue.retry_many is
'Retries those of the tasks whose retry concerns no other task, all at once, and returns their IDs. It is much faster than a retry for each. Pass the remaining IDs to list_retryable, and its result to retry. The audit log has the action retry.
It leaves out the tasks that have a sequence key, a failure task or a link in list_waits, are failure tasks, or are past their expiry. It also leaves out a task that is locked or fails require_match, and one whose active key is in use or goes to an earlier task in the array.
skip_duplicates: also leave out the tasks that list_retryable takes for duplicates once their keys are locked; default true.
task_ids: up to 10000 IDs. namespace: default ''default''. Errors: 22023 bad argument, 55P03 it has waited 50 ms for a transaction that is enqueueing one of the keys.';
