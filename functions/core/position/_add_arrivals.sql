-- Extends the index ranges of a position (see "Positions" in README.md) to cover the tasks that were created or requeued since p_since, and
-- returns the new ranges. A null result invalidates the position. The result is null if p_ranges is null, if the search reads p_limit tasks
-- or more, or if there would be more than 3000 ranges. A null p_limit means no limit.
--
-- Normally a task is covered by extending the range of its lane (see _lane). A task whose due time is before p_since instead gets a range
-- that holds only that task, and whose last_due is null. The reason is that extending the lane's range so far back would add mostly dead
-- index entries. Tasks in the timer lane never get such a single-task range. Only the 1000 single-task ranges with the earliest due times
-- are kept, and the rest are merged into their lanes' ranges.
create or replace function pgqueue._add_arrivals(
	p_namespace text, p_queues text[], p_task_names text[], p_ranges pgqueue._claim_range[], p_since timestamptz, p_now timestamptz,
	p_limit bigint)
returns pgqueue._claim_range[]
language plpgsql
stable
as $$
declare
	v_first_id constant uuid := pgqueue._min_id_at(p_since);
	v_nil constant uuid := uuid '00000000-0000-0000-0000-000000000000';
	v_read bigint;
begin
	if p_ranges is null then
		return null;
	end if;
	with recent as materialized (
		(select t.queue, t.priority, t.lane, t.run_after, t.id, t.name, t.claimable, t.expires_at, t.policy
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.id >= v_first_id
		order by t.id
		limit p_limit)
		union all
		(select t.queue, t.priority, t.lane, t.run_after, t.id, t.name, t.claimable, t.expires_at, t.policy
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.claimable and t.requeued_at >= p_since
		order by t.requeued_at
		limit p_limit)
	), range as (
		select t.queue, t.priority::integer, t.lane, min(t.run_after) as run_after, t.id,
			max(t.run_after) filter (where t.id = v_nil) as last_due
		from (
			select a.queue, a.priority, a.lane, a.run_after,
				case when a.run_after < p_since and a.lane <> {{ template "timer lane" }} then a.id else v_nil end as id
			from recent a
			where a.claimable and not pgqueue._past_expiry(a.expires_at, p_now) and p_queues && array[a.queue::text, '*']
				and (a.name = any (p_task_names) and pgqueue._is_capable(p_task_names, a.policy) or a.run_after > p_now) is not false
		) t
		group by t.queue, t.priority, t.lane, t.id
		union all
		select r.* from unnest(p_ranges) r where r.last_due is not null or r.id not in (select a.id from recent a)
	), merged as (
		select r.queue, r.priority, r.lane, r.run_after, r.id, r.wide, count(*) filter (where r.wide) over w as wide_so_far,
			greatest(max(r.last_due) over (partition by r.queue, r.priority, r.lane), r.run_after) as last_due
		from (
			select o.*, o.last_due is not null or row_number() over (order by o.last_due desc, o.run_after, o.id) > 1000 as wide
			from range o
		) r
		window w as (partition by r.queue, r.priority, r.lane order by r.run_after, r.id, r.wide desc rows unbounded preceding)
	)
	select array(
			select row(m.queue, m.priority, m.lane, m.run_after, m.id, case when m.wide then m.last_due end)::pgqueue._claim_range
			from merged m
			where m.wide_so_far = m.wide::integer
		), (select count(*) from recent)
	into p_ranges, v_read;
	return case when (v_read < p_limit and cardinality(p_ranges) <= 3000) is not false then p_ranges end;
end
$$;
