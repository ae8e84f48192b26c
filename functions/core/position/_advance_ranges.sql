-- Returns p_ranges, the index ranges of a position (see "Positions" in README.md), with the start of each range moved past dead index
-- entries to its first due task. If a range has no due task but ends after p_now, its start moves forward to at least p_now. Other ranges
-- without a due task are dropped. A range that holds a single task (last_due is null) is kept as long as that task is claimable.
--
-- If the task at the start of a range is due, and is locked or is a suspect (see _reap_tasks), it is split off into a single-task range.
-- Claims may skip such a task for a long time, and without the split, the start of the range could not move past it. Ranges of the timer
-- lane (see _lane) are never split.
create or replace function pgqueue._advance_ranges(
	p_namespace text, p_task_names text[], p_ranges pgqueue._claim_range[], p_now timestamptz)
returns pgqueue._claim_range[]
language plpgsql
stable
as $$
begin
	return array(
		select row(r.queue, r.priority, r.lane, n.run_after, n.id, n.last_due)::pgqueue._claim_range
		from unnest(p_ranges) r
		left join lateral (
			select true as kept
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.id = r.id and t.claimable is true and (r.last_due is null
				or t.run_after = r.run_after and r.run_after <= p_now and r.lane <> {{ template "timer lane" }}
					and (t.xmax not in ('0', t.xmin) or t.crash_limit is not null))
			limit 1
		) s on true
		cross join lateral (
			select r.run_after, r.id, null::timestamptz as last_due where s.kept
			union all
			select coalesce(f.run_after, greatest(r.run_after, p_now)), coalesce(f.id, '00000000-0000-0000-0000-000000000000'),
				r.last_due
			from (select where r.last_due is not null) w
			left join lateral (
				select t.run_after, t.id
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.queue = r.queue and t.claimable and t.priority = r.priority and t.lane = r.lane
					and (t.run_after, t.id) >= (r.run_after, r.id) and t.run_after <= p_now
					and (t.name = any (p_task_names) and not (s.kept is true and t.id = r.id)) is not false
					and not pgqueue._past_expiry(t.expires_at, p_now) and pgqueue._is_capable(p_task_names, t.policy)
				order by t.run_after, t.id
				limit 1
			) f on true
			where f.id is not null or r.last_due > p_now
		) n);
end
$$;
