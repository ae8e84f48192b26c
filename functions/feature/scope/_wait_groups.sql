{{- /* The condition for the tasks t in the wait list l of the key l.key. Unlike "in wait list", it allows task_wait_group_idx. */ -}}
{{- define "in wait groups" -}}
{{ template "in wait list" "l.key" }}
				and {{ template "waits for a key" }} and t.run_after >= l.due
{{- end -}}
-- Finds the groups of the wait lists p_lists, whose keys are p_keys, by a loose scan of task_wait_group_idx. A group is the tasks of one
-- type and lane (see _lane). The results have an element for each group of one of the types p_task_names, or of any type if that is null.
-- p_limits has the most groups to find in each list. It finds at most 10,000 in all, and none while an upgrade is still building the index.
create or replace function pgqueue._wait_groups(
	p_namespace text, p_keys text[], p_lists pgqueue._wait_list[], p_limits integer[], p_task_names text[],
	out keys text[], out lists pgqueue._wait_list[], out names text[], out lanes text[])
returns record
language plpgsql
stable
as $$
begin
	perform from pg_catalog.pg_index i where i.indexrelid = pg_catalog.to_regclass('pgqueue.task_wait_group_idx') and i.indisvalid;
	if not found then
		return;
	elsif array_position(p_task_names, null) is not null then -- see "Capabilities" in functions/README.md
		p_task_names := null;
	end if;
	with recursive wait_group (key, queue, priority, due, other_key, name, lane, wanted, remaining) as (
		select l.key, l.queue, l.priority, l.due, l.other_key, text '' collate "C", text '' collate "C", false, l.remaining
		from rows from (unnest(p_keys), unnest(p_limits), unnest(p_lists)) l (key, remaining)
		union all
		select l.key, l.queue, l.priority, l.due, l.other_key, n.name, n.lane,
			(n.name = any (p_task_names)) is not false, l.remaining - 1
		from wait_group l
		cross join lateral ( -- skip from a type that is not wanted to the next one that is
			select l.name, l.lane where l.wanted or p_task_names is null
			union all
			select min(w.name collate "C"), '' from unnest(p_task_names) w (name)
			where not l.wanted and w.name collate "C" > l.name having count(*) > 0
		) previous
		cross join lateral (
			select t.name, t.lane from pgqueue.task_live t
			where {{ template "in wait groups" }} and (t.name, t.lane) > (previous.name, previous.lane)
			order by t.name, t.lane limit 1
		) n
		where l.remaining > 0
	)
	select array_agg(g.key), array_agg(row(g.queue, g.priority, g.due, null, g.other_key, null, null, null)::pgqueue._wait_list),
		array_agg(g.name), array_agg(g.lane)
	into keys, lists, names, lanes
	from (select o.* from wait_group o where o.wanted limit 10000) g;
end
$$;
