-- The part of release_stale for active keys. Examines p_max of them, deletes the rows of those whose holder is settled or deleted, and
-- returns their number. It skips locked rows. p_isolate: see _run_batch.
create or replace function pgqueue._release_stale_keys(p_namespace text, p_max integer, p_isolate boolean)
returns bigint
language plpgsql
volatile
as $$
declare
	v_start constant uuid := gen_random_uuid();
	v_ctids tid[];
begin
	-- Sample p_max keys, starting at a random key and wrapping around. The keys are hashes and thus evenly distributed, so
	-- repeated calls eventually visit every key without having to store a cursor.
	with sampled as (
		(select l.key, l.task_id, 1 as part
		from pgqueue.unique_lock l where l.namespace = p_namespace and l.key >= v_start
		order by l.key limit p_max)
		union all
		(select l.key, l.task_id, 2
		from pgqueue.unique_lock l where l.namespace = p_namespace and l.key < v_start
		order by l.key limit p_max)
		order by part, key
		limit p_max
	), free as materialized (
		select k.key, k.task_id
		from sampled k
		where (
			select true from pgqueue.task_live t
			where t.namespace = p_namespace and t.id = k.task_id and t.status in ('READY', 'RUNNING')) is null
	)
	select array_agg(l.row_id) into v_ctids
	from free f
	-- The lateral subquery with LIMIT 1 forces one index lookup per key. It returns ctids, so that the later DELETE needs no
	-- join either. With a plain join and no table statistics, the planner could choose to scan the whole table once per key.
	cross join lateral (
		select u.ctid as row_id
		from pgqueue.unique_lock u
		where u.namespace = p_namespace and u.key = f.key and u.task_id = f.task_id
			and pgqueue._lockable(u.xmin, u.xmax, u.tableoid, u.ctid)
		limit 1
		for update skip locked
	) l;
	-- This calls _delete_stale_keys.
	return (pgqueue._run_batch(p_namespace, 'delete keys', v_ctids::text[], null, p_isolate => p_isolate)).changed;
end
$$;
