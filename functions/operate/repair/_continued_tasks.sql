-- Returns those of p_task_ids that are replaced, or have a copy that has not been discarded. A copy that was replaced or superseded
-- stands for its successor, and one that is pruned may have run.
create or replace function pgqueue._continued_tasks(p_namespace text, p_task_ids uuid[])
returns uuid[]
language plpgsql
stable
as $$
declare
	v_ids uuid[];
begin
	with recursive copies (original_id, next_id, counts) as (
		select i.id, c.copy_id, t.replaced_by is not null
		from unnest(p_task_ids) i (id)
		cross join lateral (select o.replaced_by from pgqueue.task o where o.namespace = p_namespace and o.id = i.id limit 1) t
		left join lateral (
			select o.copy_id from pgqueue.task_copy o where o.namespace = p_namespace and o.original_id = i.id offset 0
		) c on true
		union
		select c.original_id, t.next_id, t.status is distinct from 'DISCARDED'
		from copies c
		left join lateral (
			select o.status, coalesce(o.replaced_by, o.superseded_by) as next_id from pgqueue.task o
			where o.namespace = p_namespace and o.id = c.next_id
			limit 1
		) t on true
		where c.next_id is not null and not c.counts
	)
	select array_agg(c.original_id order by c.original_id) into v_ids from copies c where c.counts;
	return v_ids;
end
$$;
