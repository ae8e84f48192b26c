-- Stores a cursor from _take_rotation. Only a deletion can have locked its row.
create or replace function pgqueue._save_rotation(p_namespace text, p_rotation pgqueue.rotation, p_now timestamptz)
returns void
language plpgsql
volatile
as $$
declare
	r alias for p_rotation;
	v_second timestamptz := greatest(date_trunc('second', p_now), r.used_at);
begin
	with free as materialized (
		select o.ctid as place
		from pgqueue.rotation o
		where o.namespace = p_namespace and o.queue = r.queue and o.priority = r.priority and o.task_names_hash = r.task_names_hash and o.slot = r.slot
			and o.used_at = r.used_at
		limit 1
		for update skip locked
	)
	update pgqueue.rotation o
	set used_at = v_second, lane = r.lane, served = r.served, limited_task_id = r.limited_task_id, heads_at = r.heads_at,
		first_timer = r.first_timer, first_timer_at = r.first_timer_at,
		heads = case when o.heads = r.heads then o.heads else r.heads end -- keeps a TOASTed value
	from free f
	where o.namespace = p_namespace and o.ctid = f.place;
	if not found then
		v_second := greatest(v_second, r.used_at + interval '1 second');
		insert into pgqueue.rotation (namespace, queue, priority, task_names_hash, slot, used_at, lane, served, limited_task_id, heads, heads_at,
			first_timer, first_timer_at)
		values (p_namespace, r.queue, r.priority, r.task_names_hash, r.slot, v_second, r.lane, r.served, r.limited_task_id, r.heads, r.heads_at,
			r.first_timer, r.first_timer_at)
		on conflict do nothing;
	end if;
end
$$;
