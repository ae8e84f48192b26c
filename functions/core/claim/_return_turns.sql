-- For a claim that has picked p_tasks from p_queue, and must unclaim those in p_ids because they cannot be prefetched. A round robin has
-- spent their turns, and would do so again in each rotation. So this moves its cursor back to the first of them, and returns p_ids with
-- the tasks that the round robin picked after that one.
create or replace function pgqueue._return_turns(
	p_namespace text, p_queue text, p_task_names text[], p_tasks pgqueue.claimed_task[], p_ids uuid[], p_now timestamptz)
returns uuid[]
language plpgsql
volatile
as $$
declare
	v_hash constant bigint := {{ template "rotation hash" }};
	v_saved_at constant timestamptz := date_bin('50 ms', p_now, 'epoch');
	v_first constant integer := array_position(array(select t.id = any (p_ids) from unnest(p_tasks) t), true);
	v_rest record;
	v_last_slot integer;
	v_cursor pgqueue.rotation;
	v_lanes text[];
	v_owed integer;
begin
	for v_rest in
		select t.priority, array_agg(t.id order by t.ordinality) as ids from unnest(p_tasks[v_first:]) with ordinality t group by t.priority
	loop
		select o.slot into v_last_slot
		from pgqueue.rotation o
		where o.namespace = p_namespace and o.queue = p_queue and o.priority = v_rest.priority and o.task_names_hash = v_hash
		order by o.slot desc
		limit 1;
		continue when not found;
		select array_agg(t.lane order by i.ordinal) into v_lanes
		from unnest(v_rest.ids) with ordinality i (id, ordinal)
		cross join lateral (select o.lane from pgqueue.task_live o where o.namespace = p_namespace and o.id = i.id limit 1) t;
		-- This claim's cursor has just been saved at the last task's lane. There is none if the priority has no fairness keys.
		select n.* into v_cursor
		from generate_series(0, v_last_slot) s (slot)
		cross join lateral (
			select o.*
			from pgqueue.rotation o
			where o.namespace = p_namespace and o.queue = p_queue and o.priority = v_rest.priority and o.task_names_hash = v_hash
				and o.slot = s.slot and o.used_at >= v_saved_at
			order by o.used_at desc
			limit 1
		) n
		where n.lane = v_lanes[cardinality(v_lanes)]
		order by n.slot
		limit 1;
		continue when not found;
		-- The first lane is owed the tasks up to the next lane's. Its turn was complete, unless the claim ended in it.
		v_owed := array_position(array(select l <> v_lanes[1] from unnest(v_lanes) l), true) - 1;
		select least({{ template "fairness weight" "substr(v_lanes[1], 2)" }}, case when v_owed is null then v_cursor.served end)
		into v_cursor.served;
		v_cursor.served := greatest(v_cursor.served - coalesce(v_owed, cardinality(v_lanes)), 0);
		v_cursor.lane := v_lanes[1];
		v_cursor.limited_task_id := null;
		perform pgqueue._save_rotation(p_namespace, v_cursor, p_now);
		p_ids := p_ids || v_rest.ids;
	end loop;
	return array(select distinct unnest(p_ids));
end
$$;
