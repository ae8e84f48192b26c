-- Returns those of p_task_ids that have not succeeded, and are replaced or have a copy that has not been discarded. A copy that was
-- replaced or superseded stands for its successor, and one that is pruned may have run.
-- p_retried: the tasks that are about to be retried, so that they count as copies even if they are DISCARDED.
-- replaced, status: those of the task. copy_id, copy_key: the newest task that continues its work, and the hash of that one's active key.
create or replace function pgqueue._continued_tasks(
	p_namespace text, p_task_ids uuid[], p_retried uuid[],
	out task_id uuid, out replaced boolean, out status pgqueue.task_status, out copy_id uuid, out copy_key uuid)
returns setof record
language plpgsql
stable
as $$
begin
	return query
	with recursive copies (original_id, replaced, status, id, lock_key, next_id, counts) as (
		select i.id, t.replaced_by is not null, t.status, null::uuid, null::uuid, c.id, false
		from unnest(p_task_ids) i (id)
		cross join lateral (select o.status, o.replaced_by from pgqueue.task o where o.namespace = p_namespace and o.id = i.id limit 1) t
		left join lateral (
			select array_agg(o.copy_id) as ids from pgqueue.task_copy o where o.namespace = p_namespace and o.original_id = i.id
		) l on true
		cross join lateral unnest(array_append(l.ids, t.replaced_by)) c (id)
		where t.status <> 'SUCCESSFUL'
		union
		select c.original_id, c.replaced, c.status, c.next_id, t.lock_key, t.next_id,
			t.status is distinct from 'DISCARDED' or t.next_id is null and c.next_id in (select unnest(p_retried))
		from copies c
		left join lateral (
			select o.status, o.lock_key, coalesce(o.replaced_by, o.superseded_by) as next_id from pgqueue.task o
			where o.namespace = p_namespace and o.id = c.next_id
			limit 1
		) t on true
		where c.next_id is not null and not c.counts
	)
	select distinct on (c.original_id) c.original_id, c.replaced, c.status, c.id, c.lock_key
	from copies c
	where c.counts or c.replaced and c.id is not null
	order by c.original_id, c.counts desc, c.id desc;
end
$$;
