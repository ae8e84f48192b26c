-- Returns all parts (rows of audit_part) of the audit entry that the part p_id belongs to, oldest first, with the number of tasks in each.
-- An entry has several parts if concurrent transactions wrote to it.
create or replace function pgqueue._audit_parts(p_namespace text, p_id uuid)
returns table (id uuid, arguments jsonb, tasks bigint)
language plpgsql
stable
as $$
declare
	v_key uuid;
begin
	select p.key into v_key from pgqueue.audit_part p where p.namespace = p_namespace and p.id = p_id;
	if found then
		return query
		select p.id, p.arguments, coalesce((
			select t.number from pgqueue.audit_task t where t.namespace = p_namespace and t.part_id = p.id order by t.number desc limit 1),
				0)
		from pgqueue.audit_part p
		where p.namespace = p_namespace and p.key between v_key and v_key
		order by p.key, p.id;
	end if;
end
$$;
