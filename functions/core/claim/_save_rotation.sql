-- Saves a round-robin cursor, which the caller has reserved with _take_rotation, in the table pgqueue.rotation. The function updates the
-- cursor's row. It inserts a row instead if the cursor is new, or if _prune_rotations has locked or deleted the old row.
--
-- A long-running transaction can keep many dead versions of this row. To keep lookups fast, used_at is part of the primary key and is
-- rounded down to a multiple of 50 ms. A lookup starts at the highest used_at, so it reads only the versions that were written in the
-- latest 50 ms interval.
create or replace function pgqueue._save_rotation(p_namespace text, p_rotation pgqueue.rotation, p_now timestamptz)
returns void
language plpgsql
volatile
as $$
declare
	r alias for p_rotation;
	v_used_at timestamptz := greatest(date_bin('50 ms', p_now, 'epoch'), r.used_at);
begin
	update pgqueue.rotation u
	set used_at = v_used_at, lane = r.lane, served = r.served, limited_task_id = r.limited_task_id
	where u.namespace = p_namespace and u.ctid = (
		select o.ctid
		from pgqueue.rotation o
		where (o.namespace, o.queue, o.priority, o.task_names_hash, o.slot, o.used_at)
			= (p_namespace, r.queue, r.priority, r.task_names_hash, r.slot, r.used_at)
		limit 1
		for update skip locked);
	if not found then
		v_used_at := greatest(v_used_at, r.used_at + interval '50 ms');
		insert into pgqueue.rotation (namespace, queue, priority, task_names_hash, slot, used_at, lane, served, limited_task_id)
		values (p_namespace, r.queue, r.priority, r.task_names_hash, r.slot, v_used_at, r.lane, r.served,
			case when pgqueue._require_primary_key('pgqueue.rotation') then r.limited_task_id end)
		on conflict do nothing;
	end if;
end
$$;
