-- Stores a cursor from _take_rotation. Only a deletion can have locked its row.
create or replace function pgqueue._save_rotation(p_namespace text, p_rotation pgqueue.rotation, p_now timestamptz)
returns void
language plpgsql
volatile
as $$
declare
	r alias for p_rotation;
	v_used_at timestamptz := greatest(date_bin('50 ms', p_now, 'epoch'), r.used_at);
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
	set used_at = v_used_at, lane = r.lane, served = r.served, limited_task_id = r.limited_task_id
	from free f
	where o.namespace = p_namespace and o.ctid = f.place;
	if not found then
		v_used_at := greatest(v_used_at, r.used_at + interval '50 ms');
		insert into pgqueue.rotation (namespace, queue, priority, task_names_hash, slot, used_at, lane, served, limited_task_id)
		values (p_namespace, r.queue, r.priority, r.task_names_hash, r.slot, v_used_at, r.lane, r.served, r.limited_task_id)
		on conflict do nothing;
	end if;
end
$$;
