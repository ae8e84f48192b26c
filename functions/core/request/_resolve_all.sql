-- Returns the requests of a batch, each passed through _resolve. It reads all their task types in one statement.
create or replace function pgqueue._resolve_all(p_namespace text, p_requests pgqueue._request[])
returns pgqueue._request[]
language plpgsql
stable
as $$
declare
	v_names text[] := array(select distinct (unnest(p_requests)).task_name);
	v_declared text[];
	v_types pgqueue.task_type[];
	v_type pgqueue.task_type;
begin
	for v_type in
		select y.*
		from unnest(v_names) n (name)
		cross join lateral (select t.* from pgqueue.task_type t where t.namespace = p_namespace and t.name = n.name limit 1) y
	loop
		v_declared := array_append(v_declared, v_type.name);
		v_types := array_append(v_types, v_type);
	end loop;
	return array(
		select pgqueue._resolve(p_namespace, i.r, v_types[array_position(v_declared, (i.r).task_name)])
		from (select unnest(p_requests)) i (r));
end
$$;
