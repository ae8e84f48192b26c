-- Decides which of p_heads to wake. They are the first tasks of the wait lists of p_capacities, at most p_read of each, in the order of
-- _wait_list_heads. Woken tasks keep their places and count against the free capacity, so repeating the call wakes no further task.
--
-- row_ids: the blocked tasks that fit, and those that do not fit but that a claim should examine:
--   - An oversized one, which the claim takes out of the list.
--   - The first that is too expensive, if it could reserve its cost (see _reserve_slots), or has held up its list for 10 seconds.
--     Meanwhile it may have lost its workers, or another of its keys may have been closed.
-- unfilled: the keys for which p_read tasks of one queue fit, so that further ones might.
create or replace function pgqueue._fitting_tasks(
	p_capacities pgqueue._key_capacity[], p_heads pgqueue._candidate[], p_read integer, p_now timestamptz,
	out row_ids tid[], out unfilled text[])
returns record
language plpgsql
stable
strict
as $$
declare
	v_simple boolean;
	v_assigned record;
begin
	-- Without costs and reservations, _assign_slots would only count.
	select bool_and(t.costs is null and r.first_id is null), array_agg(t.row_id) filter (where t.number <= r.free and not t.claimable),
		array_agg(r.key) filter (where t.number = p_read and t.number < r.free)
	into v_simple, row_ids, unfilled
	from (
		select h.wait_key, h.row_id, h.costs, h.claimable, row_number() over (partition by h.wait_key, h.queue order by h.ordinality)
		from unnest(p_heads) with ordinality h
	) t (wait_key, row_id, costs, claimable, number)
	join unnest(p_capacities) r on r.key = t.wait_key;
	if v_simple then
		return;
	end if;

	v_assigned := pgqueue._assign_slots(p_capacities, p_heads, p_read, p_now);
	row_ids := null;
	for i in 1 .. cardinality(p_heads) loop
		if not (p_heads[i]).claimable and (v_assigned.blockers[i] is null or v_assigned.reasons[i] is not null) then
			row_ids := row_ids || (p_heads[i]).row_id;
		end if;
	end loop;
	if unfilled is not null then
		select array_agg(f.wait_key) into unfilled
		from (
			select t.wait_key from rows from (unnest(v_assigned.blockers), unnest(p_heads)) t (blocker)
			where t.blocker is null group by t.wait_key, t.queue having count(*) = p_read
		) f;
	end if;
	if v_assigned.waits is not null then
		select row_ids || array_agg(f.row_id) into row_ids
		from (
			select distinct on (t.wait_key, t.queue) t.*
			from rows from (unnest(v_assigned.blockers), unnest(v_assigned.reasons), unnest(p_heads)) with ordinality t (blocker, reason)
			where t.blocker is not null and t.reason is null
			order by t.wait_key, t.queue, t.ordinality
		) f
		join unnest(p_capacities) r on r.key = f.wait_key
		where not f.claimable and pgqueue._cost(f.costs, r.key) > 1
			and f.id in (select w.task_id from unnest(v_assigned.waits) w where w.short)
			and (((-r.first_priority, r.first_due, r.first_id) <= (-f.priority, f.run_after, f.id)) is not true
				or f.requeued_at <= p_now - {{ template "abandoned after" }} and (r.first_id = f.id or r.first_cost <= r.budget));
	end if;
end
$$;
