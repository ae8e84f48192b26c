-- Claims due tasks of one queue, from where the last claim of this session ended.
--
-- A look from the beginning of the queue may be expensive. It walks over the tasks that this worker can't run, and, while another session holds an
-- old snapshot, over the index entries of all tasks that were claimed since. So a session whose look was expensive remembers where it ended, in a
-- setting of its own, and its claims begin there for the next second. It is a hint and no more: a pooler that mixes sessions does no harm, and what
-- is put before that place meanwhile waits for the next look from the beginning. Tasks of the last second are always looked at, because a task can be
-- seen only a moment after the time that it is dated.
--
-- At a priority with fairness keys the position has no id: _claim_turns keeps one for each lane.
create or replace function pgqueue._claim_onward(
	p_namespace text, p_queue text, p_lease_id uuid, p_task_names text[], p_floor integer, p_limit integer, p_now timestamptz, p_setting text)
returns pgqueue._claimed
language plpgsql
volatile
as $$
declare
	-- Priority, due time in microseconds, id, time of the last look from the beginning in microseconds. Anybody may write a setting:
	-- what does not look like a position is none.
	v_position text[] := string_to_array(substring(current_setting(p_setting, true)
		from '^-?\d{1,3} -?\d{1,17} (?:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})? \d{1,17}$'), ' ', '');
	v_since bigint := v_position[4]::bigint;
	v_walked bigint;
	v_claimed pgqueue._claimed;
	v_last pgqueue.claimed_task;
begin
	if (extract(epoch from p_now) * 1000000)::bigint - v_since between 0 and 1000000 then
		v_claimed := pgqueue._claim_queue(p_namespace, p_queue, p_lease_id, p_task_names, p_floor, p_limit, p_now, v_position[1]::integer,
			timestamptz 'epoch' + v_position[2]::bigint * interval '1 microsecond', v_position[3]::uuid,
			timestamptz 'epoch' + (v_since - 1000000) * interval '1 microsecond');
		if (v_claimed.tasks[p_limit]).priority > v_position[1]::integer then
			return v_claimed; -- these came in before the place, which stays: lower priorities were looked at as far as there
		end if;
	else
		v_walked := pg_stat_get_xact_tuples_returned('pgqueue.task_claim_idx'::regclass);
		v_claimed := pgqueue._claim_queue(p_namespace, p_queue, p_lease_id, p_task_names, p_floor, p_limit, p_now);
		if pg_stat_get_xact_tuples_returned('pgqueue.task_claim_idx'::regclass) - v_walked <= 500 + 2 * cardinality(v_claimed.tasks) then
			perform set_config(p_setting, '', false);
			return v_claimed;
		end if;
		-- Count the second from here, not from the start of the call: if this look took longer than that, the next claim would begin at the front of
		-- the queue again.
		v_since := (extract(epoch from pgqueue._now()) * 1000000)::bigint;
	end if;
	if v_claimed.keyed_priority is not null then
		perform set_config(p_setting, concat_ws(' ', v_claimed.keyed_priority, 0, '', v_since), false);
		return v_claimed;
	end if;
	v_last := v_claimed.tasks[p_limit]; -- null when there were fewer; then the look has passed the lowest priority, -100
	perform set_config(p_setting, concat_ws(' ', coalesce(v_last.priority, -101),
		(extract(epoch from least(v_last.run_after, p_now - interval '1 second')) * 1000000)::bigint,
		coalesce(v_last.id, '00000000-0000-0000-0000-000000000000'), v_since), false);
	return v_claimed;
end
$$;
