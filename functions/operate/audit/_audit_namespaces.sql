-- Returns p_namespace or, if that is null, all namespaces that have audit entries. Those can include deleted namespaces, and '', which
-- holds the entries for the whole database.
create or replace function pgqueue._audit_namespaces(p_namespace text)
returns setof text
language plpgsql
stable
as $$
declare
	v_namespace text;
begin
	if p_namespace is not null then
		return next p_namespace;
		return;
	end if;
	select p.namespace into v_namespace from pgqueue.audit_part p order by p.namespace limit 1;
	while found loop
		return next v_namespace;
		select p.namespace into v_namespace from pgqueue.audit_part p where p.namespace > v_namespace order by p.namespace limit 1;
	end loop;
end
$$;
