create or replace function pgqueue.release_stale(
	max_keys integer default null,
	namespace text default null)
returns bigint
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set enable_bitmapscan = off
set random_page_cost = 0
set cpu_index_tuple_cost = 100
set plan_cache_mode = force_generic_plan
set jit = off
as $$
declare
	v_max integer := coalesce(release_stale.max_keys, 10000);
	v_namespace text;
	v_start uuid := gen_random_uuid();
	v_ctids tid[];
	v_total bigint := 0::bigint;
begin
	if v_max < 1 then
		raise exception using errcode = '22023', message = format('max_keys is %s, it must be positive', v_max);
	end if;
	for v_namespace in select n from pgqueue._namespaces(pgqueue._authorized('release_stale', release_stale.namespace, null)) n loop
		perform from pgqueue.unique_lock l where l.namespace = v_namespace order by l.key limit 1;
		if found then
			-- Sample v_max keys, starting at a random key and wrapping around. The keys are hashes and thus evenly distributed, so
			-- repeated calls eventually visit every key without having to store a cursor.
			with sampled as (
				(select l.key, l.task_id, 1 as part
				from pgqueue.unique_lock l where l.namespace = v_namespace and l.key >= v_start
				order by l.key limit v_max)
				union all
				(select l.key, l.task_id, 2
				from pgqueue.unique_lock l where l.namespace = v_namespace and l.key < v_start
				order by l.key limit v_max)
				order by part, key
				limit v_max
			), free as materialized (
				select k.key, k.task_id
				from sampled k
				where (
					select true from pgqueue.task_live t
					where t.namespace = v_namespace and t.id = k.task_id and t.status in ('READY', 'RUNNING')) is null
			)
			select array_agg(l.row_id) into v_ctids
			from free f
			-- The lateral subquery with LIMIT 1 forces one index lookup per key. It returns ctids, so that the later DELETE needs no
			-- join either. With a plain join and no table statistics, the planner could choose to scan the whole table once per key.
			cross join lateral (
				select u.ctid as row_id
				from pgqueue.unique_lock u
				where u.namespace = v_namespace and u.key = f.key and u.task_id = f.task_id
					and pgqueue._lockable(u.xmin, u.xmax, u.tableoid, u.ctid)
				limit 1
				for update skip locked
			) l;
			v_total := v_total + (pgqueue._run_batch(v_namespace, 'delete keys', v_ctids::text[], null)).changed;
		end if;
		perform pgqueue._prune_resource_keys(v_namespace, v_max);
		perform pgqueue._prune_rotations(v_namespace, v_max);
	end loop;
	return v_total;
end
$$;
comment on function pgqueue.release_stale is
'Deletes active key rows whose task has finished or been deleted, the state of resource keys unused for an hour, and fair scheduling cursors unused for 30 days. This only saves space, since those keys are already free. Returns the number of active key rows deleted. Does not wait for locks.
max_keys: the number of keys to check per namespace, starting at a random key; default 10000. namespace: default all. Errors: 22023 bad argument.';
