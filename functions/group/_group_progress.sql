-- Reads a group's progress from a single snapshot. pending: whether any member has not finished. failed_id: the first member, in joining
-- order, that ended without success, or null.
--
-- The state of an UNTRACKED member (see _insert_members) is read from its task. If there are over 100 such members, or one of them was
-- deleted or superseded, the group counts as pending until maintenance has recorded their states.
create or replace function pgqueue._group_progress(p_namespace text, p_group_id uuid, out pending boolean, out failed_id uuid)
returns record
language plpgsql
stable
as $$
begin
	select count(*) filter (where k.state = 'UNTRACKED') > 100 or count(*) filter (where s.state = 'PENDING') > 0,
		(array_agg(m.task_id order by m.joined_at, m.task_id) filter (where s.state = 'FAILED'))[1]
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
