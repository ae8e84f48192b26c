-- The tasks after one id and up to another that are past their retention, in the order of ids, p_max at most. p_retention, p_failed_retention: instead
-- of what is set; null for that. p_discarded_retention and p_lost_retention override p_failed_retention for one status.
create or replace function pgqueue._expired(
	p_namespace text, p_now timestamptz, p_retention interval, p_failed_retention interval, p_after uuid, p_until uuid, p_max bigint default null,
	p_discarded_retention interval default null, p_lost_retention interval default null)
returns table (id uuid, finished_at timestamptz, name text, status pgqueue.task_status)
language plpgsql
stable
as $$
declare
	v_shortest interval := coalesce(p_retention, pgqueue._shortest_retention(p_namespace, 'SUCCESSFUL'));
	v_failed_shortest interval := least(coalesce(p_failed_retention, pgqueue._shortest_retention(p_namespace, 'FAILED')), p_discarded_retention, p_lost_retention);
	v_usual interval := (select k.length from pgqueue._retention(p_namespace, 'SUCCESSFUL', '', '') k);
	v_failed_usual interval := (select k.length from pgqueue._retention(p_namespace, 'FAILED', '', '') k);
begin
	return query
	select t.id, t.finished_at, t.name, t.status
	from pgqueue.task t
	where t.namespace = p_namespace and t.id > p_after and t.id <= p_until
		-- Most tasks that are kept fail the first test, which needs no look at their settings.
		and p_now - t.finished_at >= case when t.status = 'SUCCESSFUL' then v_shortest else v_failed_shortest end
		and p_now - t.finished_at >= coalesce(case when t.status = 'DISCARDED' then p_discarded_retention when t.status = 'LOST' then p_lost_retention end,
			case when t.status = 'SUCCESSFUL' then p_retention else p_failed_retention end, (
				-- The setting of its type comes before that of its queue, see _retention.
				select k.length
				from pgqueue.retention r
				cross join lateral (select case when t.status = 'SUCCESSFUL' then r.retention else r.failed_retention end as length) k
				where r.namespace = p_namespace and k.length is not null
					and (r.task_name = t.name and r.queue = '' or r.task_name = '' and r.queue = t.queue)
				order by r.task_name desc
				limit 1
			), case when t.status = 'SUCCESSFUL' then v_usual else v_failed_usual end)
		-- What waits for it may want its result.
		and (
			select true
			from pgqueue.group_member m
			cross join lateral (select from pgqueue.task w where w.namespace = p_namespace and w.id = m.group_id and w.status in ('READY', 'RUNNING') limit 1) w
			where m.namespace = p_namespace and m.task_id between t.id and t.id
			order by m.task_id
			limit 1) is null
	order by t.id
	limit p_max;
end
$$;
