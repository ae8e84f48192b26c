-- Unblocks a batch of the oversized tasks (see _oversized_wait) of p_keys that fit now, because the rate has been raised or removed.
-- woken: the queues to notify. more: whether there may be further ones.
create or replace function pgqueue._release_oversized(
	p_namespace text, p_keys text[], p_now timestamptz, out woken text[], out more boolean)
returns record
language plpgsql
volatile
as $$
declare
	v_lowest text[];
	v_highest text[];
	v_rows tid[];
begin
	select array_agg(pgqueue._oversized_wait(r.key, 0)),
		array_agg(pgqueue._oversized_wait(r.key, coalesce(r.rate, {{ template "max rate" }})))
	into v_lowest, v_highest
	from pgqueue._resource_capacity(p_namespace, pgqueue._no_slot_requests(p_keys), p_now) r;
	select array_agg(f.row_id) into v_rows
	from (
		select t.row_id
		from unnest(v_lowest, v_highest) k (lowest, highest)
		cross join lateral (
			select o.ctid as row_id from pgqueue.task_live o
			where o.namespace = p_namespace and o.waits_for between k.lowest and k.highest
			order by o.waits_for limit {{ template "tasks per step" }}
		) t
		limit {{ template "tasks per step" }}
	) f;
	woken := pgqueue._wake_tasks(p_namespace, v_rows, false);
	more := cardinality(v_rows) = {{ template "tasks per step" }};
end
$$;
