-- Deletes the steps and signals of the given tasks. It is called for tasks that were deleted, that are being retried with start_over, or
-- whose payload was replaced by an enqueue with on_duplicate => 'LATEST'. It also deletes the groups that track these tasks' children, but
-- not the children themselves. If the new payload is equal, the signals stay, but their timeouts do not.
create or replace function pgqueue._delete_steps(p_namespace text, p_task_ids uuid[])
returns void
language plpgsql
volatile
strict
{{ template "hot profile" }}
as $$
declare
	v_groups uuid[];
	v_parents uuid[];
begin
	with deleted as (
		delete from pgqueue.step s
		where s.namespace = p_namespace and s.ctid = any (array(
			select k.row_id
			from unnest(p_task_ids) i (id)
			cross join lateral (select o.ctid as row_id from pgqueue.step o
				where o.namespace = p_namespace and o.task_id = i.id offset 0) k))
		returning s.task_id, s.group_id, s.kind
	)
	select array_agg(g.group_id), array_agg(distinct g.task_id) into v_groups, v_parents from deleted g where g.kind = 'CHILDREN';
	if v_groups is not null then
		perform pgqueue._delete_groups(p_namespace, v_groups);
		-- Allow the archived children to be pruned, by clearing their kept_for column, which holds the parent's ID. This cannot be left to
		-- maintenance (_release_kept), which clears the column only if the parent is not pending. A parent that is retried with start_over
		-- is pending, but no longer needs its old children.
		update pgqueue.task_history t
		set kept_for = null
		where t.namespace = p_namespace and t.ctid = any (array(
			select k.row_id
			from unnest(v_parents) i (id)
			cross join lateral (
				select o.ctid as row_id from pgqueue.task_history o
				where o.namespace = p_namespace and o.kept_for between i.id and i.id
				order by o.kept_for for no key update skip locked
			) k));
	end if;
	delete from pgqueue.signal s
	where s.namespace = p_namespace and s.ctid = any (array(
		select k.row_id
		from unnest(p_task_ids) i (id)
		cross join lateral (select o.ctid as row_id from pgqueue.signal o
			where o.namespace = p_namespace and o.task_id = i.id and (o.value is null or o.generation is distinct from
				(select t.signal_generation from pgqueue.task_live t where t.namespace = p_namespace and t.id = i.id limit 1))
			offset 0) k));
end
$$;
