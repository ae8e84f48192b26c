-- Returns the declared task types that a batch's requests name, and their names in the same order. Neither array is null.
create or replace function pgqueue._declared_types(
	p_namespace text, p_requests pgqueue._request[], out names text[], out types pgqueue.task_type[])
returns record
language plpgsql
stable
as $$
declare
	v_names constant text[] := array(select distinct (unnest(p_requests)).task_name);
	v_type pgqueue.task_type;
begin
	names := '{}'::text[];
	types := '{}'::pgqueue.task_type[];
	for v_type in
		select y.*
		from unnest(v_names) n (name)
		cross join lateral (select t.* from pgqueue.task_type t where t.namespace = p_namespace and t.name = n.name limit 1) y
	loop
		names := array_append(names, v_type.name);
		types := array_append(types, v_type);
	end loop;
end
$$;
