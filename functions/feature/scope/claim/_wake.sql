{{- $canWake := `case when not t.claimable and t.status = 'READY' and not pgqueue._just_expired(t.expires_at, p_now)
							then pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid) end` -}}
-- Passes on a slot for each element of p_keys, by waking the key's next task in each queue. Returns the queues to notify, or null if it
-- woke none. It reads no limit, and skips locked tasks, so concurrent outcomes wake different ones. It leaves a key to the sweep if the
-- last claim found that its rate, and not its capacity, holds tasks back. p_tasks: the tasks that had the slots.
create or replace function pgqueue._wake(p_namespace text, p_keys text[], p_tasks pgqueue._ended_task[], p_now timestamptz)
returns text[]
language plpgsql
volatile
as $$
declare
	v_key record;
	v_lists pgqueue._wait_list[];
	v_keys text[];
	v_slots bigint[];
	v_usable integer[];
	v_capped boolean;
	v_others text[];
	v_task pgqueue._ended_task;
	v_last pgqueue._ended_task;
	v_behind boolean;
	v_passed text[];
	v_notify text[];
	v_queues text[];
begin
	foreach v_task in array p_tasks loop
		continue when v_task.run_after is null or (v_task.run_after, v_task.task_id) < (v_last.run_after, v_last.task_id);
		v_last := v_task;
	end loop;
	for v_key in
		select a.key, a.slots, k.lines, k.rate_bound, k.usable_slots, k.below_limit_since,
			{{ template "is below its limit" "k" }} as below_limit,
			(select true from pgqueue.resource_stall o where o.namespace = p_namespace and o.key = a.key limit 1) as stalled
		from (select u, count(*) from unnest(p_keys) u group by u) a (key, slots)
		left join lateral (
			{{ template "key state" "a.key" }}
		) k on true
	loop
		continue when v_key.rate_bound and v_key.below_limit is not true;
		if v_key.stalled or (cardinality(v_key.lines) <= 1 and (v_key.lines[1]).proxy is null) is not true then
			v_others := array_append(v_others, v_key.key); -- which task is next depends on more than one wait list
		elsif cardinality(v_key.lines) = 1 then
			v_lists := array_append(v_lists, v_key.lines[1]);
			v_keys := array_append(v_keys, v_key.key);
			v_slots := array_append(v_slots, v_key.slots);
			v_usable := array_append(v_usable, case when v_key.below_limit then v_key.usable_slots end);
			v_capped := v_capped or v_key.below_limit;
			v_behind := v_behind or {{ template "is long below its limit" "v_key" }} is not true
				and (v_last.run_after, v_last.task_id) > ((v_key.lines[1]).due, (v_key.lines[1]).id);
		end if;
	end loop;
	-- If a task has passed the woken front of its list, its worker may skip the next ones too. The list's bound usually rules that out.
	if v_behind then
		select array_agg(l.key) into v_passed
		from rows from (unnest(v_keys), unnest(v_lists)) l (key)
		cross join lateral (
			select t.claimable, t.run_after, t.id {{ template "scan wait list" "t.run_after <= v_last.run_after" }} limit 1
		) t
		where t.claimable and (t.run_after, t.id) < (v_last.run_after, v_last.task_id);
	end if;
	if v_passed is not null then
		select w.keys, w.woken into v_passed, v_notify from pgqueue._wake_past_front(p_namespace, v_passed, p_tasks, p_now) w;
	end if;
	-- Below the limit, tasks also start from other places than the front of the list. So wake none if the front has enough for every slot.
	if v_capped then
		select array_agg(case when l.usable > 0 and n.blocked is null then 0 else l.slots end order by l.ordinality) into v_slots
		from rows from (unnest(v_keys), unnest(v_slots), unnest(v_usable), unnest(v_lists)) with ordinality l (key, slots, usable)
		left join lateral (
			select w.blocked
			from (select t.ctid as row_id, t.claimable {{ template "scan wait list" "l.usable > 0" }} limit l.usable) f
			cross join lateral ( -- this locks the first task that the update below wakes
				select true as blocked from pgqueue.task_live t
				where t.namespace = p_namespace and t.ctid = f.row_id and {{ $canWake }}
				for no key update skip locked
			) w
			where not f.claimable limit 1
		) n on true;
	end if;
	if v_lists is not null then
		with woken as (
			update pgqueue.task_live u
			set claimable = true, requeued_at = p_now
			where u.namespace = p_namespace and u.ctid = any (array(
				select n.row_id
				from rows from (unnest(v_keys), unnest(v_slots), unnest(v_lists)) l (key, slots)
				cross join lateral (
					select t.ctid as row_id
					from pgqueue.task_live t
					where {{ template "in wait list" "l.key" }}
						and (t.run_after, t.id) >= (l.due, l.id) and {{ $canWake }}
					order by t.run_after, t.id
					limit l.slots
					for no key update skip locked
				) n
				where (l.key = any (v_passed)) is not true))
			returning u.queue
		)
		select array_agg(distinct w.queue) into v_queues from woken w;
		if v_queues is not null then
			v_queues := array(
				select q from unnest(v_queues) n cross join lateral pgqueue._queues_to_notify(p_namespace, n, p_now, p_now) q);
		end if;
	end if;
	if v_others is not null then -- if none is woken, there are enough at the front already
		v_notify := v_notify || coalesce(
			pgqueue._wake_fitting(p_namespace, v_others, {{ template "lookahead" "cardinality(p_keys)" }}, p_now),
			(pgqueue._wake_past_front(p_namespace, v_others, p_tasks, p_now)).woken);
	end if;
	return v_notify || v_queues;
end
$$;
