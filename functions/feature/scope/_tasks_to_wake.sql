-- Returns the rows of the tasks that fit into p_rooms and are not awake yet, among the first p_limit of each line; null if there are none.
-- Awake tasks keep their places in the line and count against the room, so repeating the call wakes no further task.
--
-- It adds the tasks that do not fit, but that a claim should look at:
--   - An oversized one, which the claim takes out of the line.
--   - The first that is too expensive, if it could reserve its cost (see _reserve_slots), or has held up its line for 10 seconds.
--     Meanwhile it may have lost its workers, or another of its keys may have been closed.
create or replace function pgqueue._tasks_to_wake(p_namespace text, p_rooms pgqueue._room[], p_limit integer, p_now timestamptz)
returns tid[]
language plpgsql
stable
as $$
declare
	v_limit integer := least(p_limit, 32);
	v_heads pgqueue._contender[];
	v_assigned record;
	v_rows tid[];
begin
	-- A few expensive tasks can use up a rate that leaves 1000 slots free, so read further only while many tasks fit.
	loop
		v_heads := pgqueue._line_heads(p_namespace, p_rooms, v_limit, p_now, null, null, null);
		if v_heads is null then
			return null;
		end if;
		v_assigned := pgqueue._assign_slots(p_rooms, v_heads, v_limit, p_now);
		exit when v_limit = p_limit or cardinality(v_heads) < v_limit;
		perform from rows from (unnest(v_assigned.blockers), unnest(v_heads)) t (blocker)
		where t.blocker is null group by t.line_key, t.queue having count(*) = v_limit;
		exit when not found;
		v_limit := least(8 * v_limit, p_limit);
	end loop;
	for i in 1 .. cardinality(v_heads) loop
		if not (v_heads[i]).awake and (v_assigned.blockers[i] is null or v_assigned.reasons[i] is not null) then
			v_rows := v_rows || (v_heads[i]).row_id;
		end if;
	end loop;
	if v_assigned.waits is not null then
		select v_rows || array_agg(f.row_id) into v_rows
		from (
			select distinct on (t.line_key, t.queue) t.*
			from rows from (unnest(v_assigned.blockers), unnest(v_assigned.reasons), unnest(v_heads)) with ordinality t (blocker, reason)
			where t.blocker is not null and t.reason is null
			order by t.line_key, t.queue, t.ordinality
		) f
		join unnest(p_rooms) r on r.key = f.line_key
		where not f.awake and pgqueue._cost(f.costs, r.key) > 1 and f.id in (select w.task_id from unnest(v_assigned.waits) w where w.short)
			and (((-r.first_priority, r.first_due, r.first_id) <= (-f.priority, f.run_after, f.id)) is not true
				or f.requeued_at <= p_now - interval '10 seconds' and (r.first_id = f.id or r.first_cost <= r.budget));
	end if;
	return v_rows;
end
$$;
