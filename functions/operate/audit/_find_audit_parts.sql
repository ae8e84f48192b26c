-- Returns the IDs of up to p_max rows of audit_part, newest first. The IDs are at least p_first and less than p_before.
-- It filters by p_actor or by p_action, but never by both, so that each query can use an index. If both are given, it filters by p_actor,
-- and the caller must filter the result by the action.
create or replace function pgqueue._find_audit_parts(
	p_namespace text, p_actor text, p_action text, p_first uuid, p_before uuid, p_max integer)
returns uuid[]
language plpgsql
stable
as $$
begin
	if p_actor is not null then
		return array(
			select p.id from pgqueue.audit_part p
			where p.namespace = p_namespace and p.actor between p_actor and p_actor and p.id >= p_first and p.id < p_before
			order by p.actor desc, p.id desc limit p_max);
	elsif p_action is not null then
		return array(
			select p.id from pgqueue.audit_part p
			where p.namespace = p_namespace and p.action between p_action and p_action and p.id >= p_first and p.id < p_before
			order by p.action desc, p.id desc limit p_max);
	end if;
	return array(
		select p.id from pgqueue.audit_part p
		where p.namespace = p_namespace and p.id >= p_first and p.id < p_before
		order by p.id desc limit p_max);
end
$$;
