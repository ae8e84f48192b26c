{{- /* The joined_at of a member that need only end, even if the others must succeed: the failure task that a replacement waits for. */ -}}
{{- define "need only end" }}timestamptz 'infinity'{{ end -}}

-- Reads a group's progress from a single snapshot.
-- pending: whether any member has not finished.
-- failed_id: of the members that ended without success, the one that joined first. It is null if there is none.
--
-- An UNTRACKED member has no outcome recorded in group_member yet (see _insert_members), so its state is read from its task. The group
-- counts as pending if it has over 100 such members, or if the task of one was deleted or replaced by another task (task.superseded_by).
-- Maintenance records the states of those members later.
create or replace function pgqueue._group_progress(p_namespace text, p_group_id uuid, out pending boolean, out failed_id uuid)
returns record
language plpgsql
stable
as $$
begin
	select count(*) filter (where k.state = 'UNTRACKED') > 100 or count(*) filter (where s.state = 'PENDING') > 0,
		(array_agg(m.task_id order by m.joined_at, m.task_id)
			filter (where s.state = 'FAILED' and m.joined_at < {{ template "need only end" }}))[1]
	into pending, failed_id
	from (values ('PENDING', 1), ('FAILED', 1), ('UNTRACKED', 101)) k (state, max_rows)
	cross join lateral (
		select o.joined_at, o.task_id
		from pgqueue.group_member o
		where o.namespace = p_namespace and o.state <> 'SUCCEEDED' and o.state = k.state and o.group_id = p_group_id
		order by o.joined_at, o.task_id
		limit k.max_rows
	) m
	left join lateral (
		select pgqueue._member_state(o.status) as state
		from pgqueue.task o
		where o.namespace = p_namespace and o.id = m.task_id and o.superseded_by is null and k.state = 'UNTRACKED'
		limit 1
	) t on true
	cross join lateral (select coalesce(t.state, nullif(k.state, 'UNTRACKED'), 'PENDING') as state) s;
end
$$;
