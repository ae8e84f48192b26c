-- Adds up to p_limit due tasks of one priority to p_claimed, by weighted round robin over the lanes. See _claim_queue for the arguments.
create or replace function pgqueue._claim_turns(
	p_namespace text, p_queue text, p_lease_id uuid, p_task_names text[], p_floor integer, p_limit integer, p_now timestamptz,
	p_priority integer, p_ranges pgqueue._claim_range[], p_claimed pgqueue._claimed)
returns pgqueue._claimed
language plpgsql
volatile
as $$
declare
	r pgqueue.rotation := pgqueue._take_rotation(p_namespace, p_queue, p_priority, p_task_names);
	c pgqueue._claimed := p_claimed;
	v_left integer := p_limit;
	v_turns integer := 1;
	v_timer timestamptz := timestamptz '-infinity';
	v_weighted boolean;
	v_promoted uuid[];
	v_heads pgqueue._lane_start[];
	v_current pgqueue._lane_start[];
	v_lap record;
	v_last pgqueue.claimed_task;
begin
	if p_ranges is not null then
		select coalesce(min(o.run_after), 'infinity') into v_timer
		from unnest(p_ranges) o
		where o.queue = p_queue and o.priority = p_priority and o.lane = 't';
	end if;
	select (
			select t.run_after
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = p_priority and t.lane = 't'
				and t.run_after between v_timer and p_now and (t.name = any (p_task_names)) is not false
				and not pgqueue._past_expiry(t.expires_at, p_now)
			order by t.run_after
			limit 1
		), exists (select from pgqueue.fairness_weight w where w.namespace = p_namespace)
	into v_timer, v_weighted;
	if v_timer is not null then
		v_promoted := pgqueue._promote(p_namespace, r, p_task_names, p_floor, v_left, p_now, v_timer);
		p_ranges := pgqueue._add_arrivals(p_namespace, array[p_queue], p_task_names, p_ranges, p_now, p_now, null);
	end if;
	v_heads := pgqueue._lane_heads(p_ranges, p_queue, p_priority, p_now);
	if v_weighted and r.served < 100 then -- the first lap only finishes the current turn
		v_current := case when v_heads is null then array[row(r.lane, '-infinity', pgqueue._first_id('epoch'), null)::pgqueue._lane_start]
			else array(select h from unnest(v_heads) h where h.lane = r.lane) end;
	end if;
	loop
		v_lap := pgqueue._lock_lap(p_namespace, p_queue, p_task_names, p_floor, v_left, p_now, p_priority, coalesce(v_current, v_heads),
			r.lane, v_turns, case when v_current is null then 0 else r.served end, v_weighted);
		if v_lap.places is not null then
			c := pgqueue._start_tasks(p_namespace, p_lease_id, p_now, v_lap.places, c);
			v_left := v_left - cardinality(v_lap.places);
			r.lane := v_lap.lane;
			r.served := coalesce(case when v_left = 0 then v_lap.served end, 100); -- at the highest weight, the turn is over
		end if;
		exit when v_left = 0 or v_current is null and v_lap.heads is null;
		if v_current is null then
			v_heads := v_lap.heads;
			v_turns := greatest(v_left / v_lap.round, 1);
		end if;
		v_current := null;
	end loop;
	if v_left < p_limit then
		v_last := c.tasks[cardinality(c.tasks)];
		r.limited_task_id := case when v_left = 0 and v_last.resource_keys is not null then v_last.id end;
		perform pgqueue._save_rotation(p_namespace, r, p_now);
	end if;
	if v_promoted is not null then
		c.promoted := c.promoted or exists (select unnest(v_promoted) except select t.id from unnest(c.tasks) t);
	end if;
	return c;
end
$$;
