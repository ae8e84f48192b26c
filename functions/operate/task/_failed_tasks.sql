-- Returns up to p_limit FAILED and LOST tasks, preferring recent ones. It also returns up to p_limit tasks that failed an attempt and were
-- then discarded instead of retried (see _unretried_failure). p_since, p_task_name and p_queue are optional filters. The output "truncated"
-- is true if more tasks match.
--
-- The function first reads the FAILED and LOST tasks in task_live, and the archived ones that are exempt from pruning (task.kept_for). It
-- divides what remains of p_limit equally among the combinations of queue, type and status in task_history, so that a type with many
-- failures cannot hide the others. It reads the smallest combinations first, and any share that they leave unused goes to the larger ones.
--
-- Finished tasks in task_live have a lease_id (see _no_lease), so task_lease_idx finds them without reading the READY tasks.
create or replace function pgqueue._failed_tasks(
	p_namespace text, p_since timestamptz, p_task_name text, p_queue text, p_limit integer, out tasks pgqueue._failed_task[],
	out truncated boolean)
returns record
language plpgsql
stable
as $$
declare
	v_since timestamptz := coalesce(p_since, '-infinity');
	v_kind record;
	v_share integer;
	v_part pgqueue._failed_task[];
	v_unsuccessful bigint;
	v_many_kept boolean;
begin
	-- Two indexes cover the archived failures that are exempt from pruning: that of all exempt tasks, and that of all unsuccessful ones.
	-- Either can be long, so read the shorter.
	select coalesce(sum(c.tasks), 0)::bigint into v_unsuccessful
	from pgqueue._archived c
	where c.namespace = p_namespace and c.status <> 'SUCCESSFUL';
	perform from pgqueue.task_history o where o.namespace = p_namespace and o.kept_for is not null
	order by o.kept_for offset greatest(v_unsuccessful, 0) limit 1;
	v_many_kept := found;

	select coalesce(array_agg(row(f.id, f.name, f.queue, f.status, f.finished_at)::pgqueue._failed_task order by f.finished_at desc), '{}')
	into v_part
	from (
		select t.id, t.name, t.queue, t.status, t.finished_at
		from (
			(select o.id, o.name, o.queue, o.status, o.finished_at from pgqueue.task_live o
			where o.namespace = p_namespace and o.lease_id is not null order by o.lease_id offset 0)
			union all
			-- Archived tasks that are exempt from pruning (kept_for is set) are read here, because the loop below uses
			-- task_history_age_idx, which omits them.
			(select o.id, o.name, o.queue, o.status, o.finished_at from pgqueue.task_history o
			where o.namespace = p_namespace and o.kept_for is not null and (select not v_many_kept) order by o.kept_for offset 0)
			union all
			(select o.id, o.name, o.queue, o.status, o.finished_at from pgqueue.task_history o
			where o.namespace = p_namespace and o.status <> 'SUCCESSFUL' and (o.kept_for is not null) is true and (select v_many_kept)
			order by o.id offset 0)
		) t
		where t.status in ('FAILED', 'LOST') and t.finished_at >= v_since
			and t.name = coalesce(p_task_name, t.name) and t.queue = coalesce(p_queue, t.queue)
		order by t.finished_at desc
		limit p_limit + 1
	) f;
	tasks := v_part[:p_limit];
	truncated := cardinality(v_part) > p_limit;
	for v_kind in
		select c.queue, c.name, c.status, row_number() over (order by c.tasks desc) as remaining
		from pgqueue._archived c
		where c.namespace = p_namespace and c.status in ('FAILED', 'LOST') and c.name = coalesce(p_task_name, c.name)
			and c.queue = coalesce(p_queue, c.queue)
		order by remaining desc
	loop
		v_share := (p_limit - cardinality(tasks)) / v_kind.remaining::integer;
		select coalesce(array_agg(row(f.id, f.name, f.queue, f.status, f.finished_at)::pgqueue._failed_task order by f.finished_at desc),
			'{}') into v_part
		from (
			select t.id, t.name, t.queue, t.status, t.finished_at
			from pgqueue.task_history t
			where t.namespace = p_namespace and t.queue = v_kind.queue and t.name = v_kind.name and t.status = v_kind.status
				and t.kept_for is null
				and t.finished_at >= v_since
			order by t.finished_at desc
			limit v_share + 1
		) f;
		tasks := tasks || v_part[:v_share];
		truncated := truncated or cardinality(v_part) > v_share;
	end loop;
	select coalesce(array_agg(row(f.id, f.name, f.queue, f.status, f.finished_at)::pgqueue._failed_task order by f.finished_at desc), '{}')
	into v_part
	from (
		(select t.id, t.name, t.queue, t.status, t.finished_at
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.lease_id is not null
			and pgqueue._unretried_failure(t.superseded_by, t.expired, t.backoff_until, t.attempt)
			and t.finished_at >= v_since and t.name = coalesce(p_task_name, t.name) and t.queue = coalesce(p_queue, t.queue)
		order by t.lease_id
		offset 0)
		union all
		(select t.id, t.name, t.queue, t.status, t.finished_at
		from pgqueue.task_history t
		where t.namespace = p_namespace and pgqueue._unretried_failure(t.superseded_by, t.expired, t.backoff_until, t.attempt)
			and t.finished_at >= v_since and t.name = coalesce(p_task_name, t.name) and t.queue = coalesce(p_queue, t.queue)
		order by t.finished_at desc
		limit p_limit + 1)
	) f;
	tasks := tasks || v_part[:p_limit];
	truncated := truncated or cardinality(v_part) > p_limit;
end
$$;
