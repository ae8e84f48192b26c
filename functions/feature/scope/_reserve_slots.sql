-- Reserves slots for tasks that need several resource keys. Such a task could otherwise starve, because busy keys are rarely all free at
-- the same time. The candidates are the tasks with several keys that this claim has blocked and that have been due for over a minute.
--
-- For each key, the function stores the first candidate in the column first_id, unless the key already has a reservation for an earlier
-- task. Tasks are compared in claim order: by descending priority, then due time, then ID. Tasks that come later in that order must leave
-- one slot of the key free. The order is the same for all keys, so two reservations cannot block each other.
--
-- A reservation expires after a minute unless another claim renews it, because the task might not start for a long time. For example, its
-- workers may have stopped, or close_scope may have closed another of its keys.
create or replace function pgqueue._reserve_slots(p_namespace text, p_capacities pgqueue._room[], p_now timestamptz)
returns void
language plpgsql
volatile
as $$
declare
	v_until constant timestamptz := p_now + interval '1 minute';
	v_keys text[];
	v_ids uuid[];
begin
	select array_agg(f.key), array_agg(f.id) into v_keys, v_ids
	from (
		select distinct on (r.key) r.key, t.id
		from unnest(p_capacities) r
		cross join lateral unnest(r.asking) i (id)
		cross join lateral (
			select o.id, o.priority, o.run_after, o.resource_keys, o.status
			from pgqueue.task_live o
			where o.namespace = p_namespace and o.id = i.id
			limit 1
		) t
		where t.status = 'READY' and cardinality(t.resource_keys) > 1 and t.run_after < p_now - interval '1 minute'
			and ((-r.first_priority, r.first_due, r.first_id) < (-t.priority, t.run_after, t.id)) is not true
		order by r.key, t.priority desc, t.run_after, t.id
	) f;
	if v_ids is not null then
		update pgqueue.resource_key s
		set first_id = f.id, first_until = v_until
		from unnest(v_keys, v_ids) f (key, id)
		cross join lateral (
			select o.ctid as row_id, o.writes from pgqueue.resource_key o where o.namespace = p_namespace and o.key = f.key limit 1
		) k
		where s.namespace = p_namespace and s.ctid = k.row_id and k.writes < 8;
		update pgqueue.resource_state s
		set first_id = f.id, first_until = v_until
		from unnest(v_keys, v_ids) f (key, id)
		cross join lateral (
			select o.ctid as row_id from pgqueue.resource_state o where o.namespace = p_namespace and o.key = f.key
			order by o.epoch desc limit 1
		) k
		where s.namespace = p_namespace and s.ctid = k.row_id;
	end if;
end
$$;
