-- The idle test of _sweep_groups: whether there is a check, or a member that has not ended.
create or replace function pgqueue._groups_pending(p_namespace text)
returns boolean
language plpgsql
stable
as $$
begin
	return exists (select from pgqueue.group_check c where c.namespace = p_namespace)
		or exists (select from pgqueue.group_member m where m.namespace = p_namespace and m.state in ('PENDING', 'UNTRACKED'));
end
$$;
