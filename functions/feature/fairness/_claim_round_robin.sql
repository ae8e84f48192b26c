-- Claims up to p_limit due tasks of one priority, and returns p_claimed with those tasks appended. It uses weighted round robin over the
-- priority's lanes, of which each fairness key has one (see _lane).
--
-- Before claiming, it moves due tasks from the timer lane to the lanes of their fairness keys (_promote_timers). After claiming, it saves
-- the round-robin cursor for the next claim (see _take_rotation). See _claim_queue for the other arguments.
create or replace function pgqueue._claim_round_robin(
	p_namespace text, p_queue text, p_lease_id uuid, p_task_names text[], p_suspect_floor integer, p_limit integer, p_now timestamptz,
	p_priority integer, p_ranges pgqueue._claim_range[], p_claimed pgqueue._claimed)
returns pgqueue._claimed
language plpgsql
volatile
as $$
declare
	v_cursor pgqueue.rotation := pgqueue._take_rotation(p_namespace, p_queue, p_priority, p_task_names);
	v_claimed pgqueue._claimed := p_claimed;
	v_remaining integer := p_limit;
	v_turns integer := 1;
	v_timer timestamptz := timestamptz '-infinity';
	v_weighted boolean;
	v_promoted uuid[];
	v_heads pgqueue._lane_start[];
	v_current pgqueue._lane_start[];
	v_round record;
	v_last pgqueue.claimed_task;
begin
	if p_ranges is not null then
		select coalesce(min(o.run_after), 'infinity') into v_timer
		from unnest(p_ranges) o
		where o.queue = p_queue and o.priority = p_priority and o.lane = {{ template "timer lane" }};
	end if;
	select (
			select t.run_after
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = p_priority
				and t.lane = {{ template "timer lane" }}
				and t.run_after between v_timer and p_now and (t.name = any (p_task_names)) is not false
				and pgqueue._is_capable(p_task_names, t.policy)
				and not pgqueue._past_expiry(t.expires_at, p_now)
			order by t.run_after
			limit 1
		), exists (select from pgqueue.fairness_weight w where w.namespace = p_namespace)
	into v_timer, v_weighted;
	if v_timer is not null then
		v_promoted := pgqueue._promote_timers(p_namespace, v_cursor, p_task_names, p_suspect_floor, v_remaining, p_now, v_timer);
		p_ranges := pgqueue._add_arrivals(p_namespace, array[p_queue], p_task_names, p_ranges, p_now, p_now, null);
	end if;
	v_heads := pgqueue._lane_heads(p_ranges, p_queue, p_priority, p_now);
	if v_cursor.served < {{ template "turn complete" }} then
		-- The previous claim stopped before the cursor's lane had received its full share of tasks, or gave some back (_return_turns).
		-- Restrict the first round to that lane, so that it receives the rest.
		v_current := case when v_heads is null then array[row(v_cursor.lane, '-infinity', pgqueue._min_id_at('epoch'),
			null)::pgqueue._lane_start]
			else array(select h from unnest(v_heads) h where h.lane = v_cursor.lane) end;
	end if;
	loop
		v_round := pgqueue._lock_round(p_namespace, p_queue, p_task_names, p_suspect_floor, v_remaining, p_now, p_priority,
			coalesce(v_current, v_heads), v_cursor.lane, v_turns, case when v_current is null then 0 else v_cursor.served end, v_weighted,
			v_claimed.deferred);
		if v_round.ctids is not null then
			v_claimed := pgqueue._start_tasks(p_namespace, p_lease_id, p_now, v_round.ctids, v_claimed, false);
			v_remaining := v_remaining - cardinality(v_round.ctids);
			v_cursor.lane := v_round.lane;
			v_cursor.served := coalesce(case when v_remaining = 0 then v_round.served end, {{ template "turn complete" }});
		end if;
		exit when v_remaining = 0 or v_current is null and v_round.heads is null;
		if v_current is null then
			v_heads := v_round.heads;
			v_turns := greatest(v_remaining / v_round.total_weight, 1);
		end if;
		v_current := null;
	end loop;
	if v_remaining < p_limit then
		v_last := v_claimed.tasks[cardinality(v_claimed.tasks)];
		-- If this claim reached p_limit and its last task has resource keys, store that task's ID in the cursor. Later in this claim,
		-- _admit may block the task because one of its keys is full. If the next claim finds the task blocked, it moves on to the
		-- next lane instead of finishing this lane's turn (see _take_rotation).
		v_cursor.limited_task_id := case when v_remaining = 0 and v_last.resource_keys is not null then v_last.id end;
		perform pgqueue._save_rotation(p_namespace, v_cursor, p_now);
	end if;
	-- _promote_timers locked the tasks that it moved, so concurrent claims may have skipped them. If this claim has left any of those tasks
	-- unclaimed, set v_claimed.promoted. The caller then notifies the workers, so that they claim again.
	if v_promoted is not null then
		v_claimed.promoted := v_claimed.promoted or exists (select unnest(v_promoted) except select t.id from unnest(v_claimed.tasks) t);
	end if;
	return v_claimed;
end
$$;
