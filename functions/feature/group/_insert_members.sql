-- Inserts members into group_member, normally in the state PENDING.
--
-- A task's outcome updates group_member only if the flag task.grouped is set. Setting that flag on an existing task would lock its row, and
-- its worker could not report an outcome until this transaction ends. So an existing task joins in the state UNTRACKED, and maintenance
-- later sets the flag and records the real state.
--
-- A window key can outlive its task, so an enqueue can also return a task that is already deleted. The state of such a member comes from
-- the task's final status, which unique_window keeps.
--
-- p_reused: for each member, whether its task already existed and the enqueue left it unchanged.
-- p_parent_ids, p_ordinals: for each member that is a child task, its parent's ID and its position among the items of spawn_children.
create or replace function pgqueue._insert_members(
	p_namespace text, p_members pgqueue._membership[], p_reused boolean[],
	p_parent_ids uuid[] default null, p_ordinals integer[] default null)
returns void
language plpgsql
volatile
{{ template "hot profile" }}
as $$
declare
	v_followers uuid[];
	v_states text[];
	v_names text[];
	v_statuses pgqueue.task_status[];
begin
	if true = any (p_reused) then
		-- An enqueue with a window key can return a task that was discarded in favor of a newer task with the same active key (see LATEST
		-- in docs/guide/uniqueness.md). That newer task, the follower, joins the group instead. _pin_tasks locks the follower, so that it
		-- cannot be deleted before this transaction commits, even if it finishes.
		loop
			select array_agg(row(i.group_id, i.joined_at, coalesce(t.superseded_by, i.task_id))::pgqueue._membership order by i.ordinal),
				array_agg(t.superseded_by) filter (where t.superseded_by is not null)
			into p_members, v_followers
			from rows from (unnest(p_reused), unnest(p_members)) with ordinality i (reused, group_id, joined_at, task_id, ordinal)
			left join lateral (
				select o.superseded_by from pgqueue.task o where o.namespace = p_namespace and o.id = i.task_id and i.reused limit 1
			) t on true;
			exit when v_followers is null;
			perform pgqueue._pin_tasks(p_namespace, v_followers);
		end loop;
		select array_agg(case when i.reused then case when t.id is null then pgqueue._member_state(w.task_status) else 'UNTRACKED' end end
			order by i.ordinal), array_agg(w.task_name order by i.ordinal), array_agg(w.task_status order by i.ordinal)
		into v_states, v_names, v_statuses
		from rows from (unnest(p_reused), unnest(p_members)) with ordinality i (reused, group_id, joined_at, task_id, ordinal)
		left join lateral (
			select o.id from pgqueue.task o where o.namespace = p_namespace and o.id = i.task_id and i.reused limit 1
		) t on true
		left join lateral (
			select u.task_name, u.task_status
			from pgqueue.unique_window u
			where u.namespace = p_namespace and u.task_id between i.task_id and i.task_id
				and u.task_id <> '00000000-0000-0000-0000-000000000000'
				and u.task_status is not null and i.reused and t.id is null
			order by u.task_id
			limit 1
		) w on true;
	end if;
	if p_parent_ids is not null then
		insert into pgqueue.group_member as m (namespace, group_id, task_id, joined_at, state, name, status, parent_id, ordinals)
		select p_namespace, i.group_id, i.task_id, min(i.joined_at), min(coalesce(i.state, 'PENDING')),
			min(i.name), min(i.status), i.parent_id, array_agg(i.ordinal order by i.ordinal)
		from rows from (unnest(v_states), unnest(v_names), unnest(v_statuses), unnest(p_parent_ids), unnest(p_ordinals), unnest(p_members))
			i (state, name, status, parent_id, ordinal)
		where i.parent_id is not null
		group by i.group_id, i.task_id, i.parent_id
		order by i.group_id, i.task_id
		on conflict (namespace, group_id, task_id) do update set ordinals = m.ordinals || excluded.ordinals;
		if array_position(p_parent_ids, null) is null then
			return;
		end if;
	end if;
	insert into pgqueue.group_member (namespace, group_id, task_id, joined_at, state, name, status)
	select p_namespace, i.group_id, i.task_id, i.joined_at, coalesce(i.state, 'PENDING'), i.name, i.status
	from rows from (unnest(v_states, v_names, v_statuses), unnest(p_members)) i (state, name, status)
	where i.task_id <> i.group_id and pgqueue._require_primary_key('pgqueue.group_member')
	-- All callers insert rows in the same order, so that concurrent inserts cannot deadlock.
	order by i.group_id, i.task_id, i.joined_at, i.state desc
	on conflict do nothing;
end
$$;
