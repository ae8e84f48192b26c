{{- /* The condition for the tasks t in the wait list l of the key l.key. Unlike "in wait list", it selects task_wait_group_idx. */ -}}
{{- define "in wait groups" -}}
{{ template "in wait list" "l.key" }} and {{ template "waits for a key" }} and t.run_after >= l.due
{{- end -}}
-- Finds the groups of the wait lists p_lists, whose keys are p_keys, by a loose scan of task_wait_group_idx. A group is the tasks of one
-- type and lane (see _lane). The results have an element for each group of one of the types p_task_names, or of any type if that is null.
-- It finds at most 1000 groups in a list, and 10,000 in all.
create or replace function pgqueue._wait_groups(
	p_namespace text, p_keys text[], p_lists pgqueue._wait_list[], p_task_names text[],
	out keys text[], out lists pgqueue._wait_list[], out names text[], out lanes text[])
returns record
language plpgsql
stable
as $$
begin
	with recursive wait_group (key, queue, priority, due, name, lane, number) as (
		select l.key, l.queue, l.priority, l.due, text '' collate "C", text '' collate "C", 0
		from rows from (unnest(p_keys), unnest(p_lists)) l (key)
		union all
		select l.key, l.queue, l.priority, l.due, n.name, n.lane, l.number + 1
		from wait_group l
		cross join lateral (
			select t.name, t.lane from pgqueue.task_live t
			where {{ template "in wait groups" }}
				and (t.name, t.lane) > (l.name, case when l.name <> all (p_task_names) then {{ template "unkeyed lane" }} else l.lane end)
			order by t.name, t.lane limit 1
		) n
		where l.number < 1000
	)
	select array_agg(g.key), array_agg(row(g.queue, g.priority, g.due, null, null, null, null, null)::pgqueue._wait_list),
		array_agg(g.name), array_agg(g.lane)
	into keys, lists, names, lanes
	from (select o.* from wait_group o where o.number > 0 and (o.name = any (p_task_names)) is not false limit 10000) g;
end
$$;
