-- Resolves the requests of a batch, and reads their types in one statement. Most need only their type's defaults, and skip the slower _resolve.
create or replace function pgqueue._resolve_all(p_namespace text, p_requests pgqueue._request[])
returns pgqueue._request[]
language plpgsql
stable
as $$
declare
	v_names text[] := array(select distinct r.task_name from unnest(p_requests) r);
	v_declared text[] := array[]::text[];
	v_types pgqueue.task_type[];
	v_type pgqueue.task_type;
begin
	for v_type in select y.* from pgqueue.task_type y where y.namespace = p_namespace and y.name = any (v_names) loop
		v_declared := array_append(v_declared, v_type.name);
		v_types := array_append(v_types, v_type);
	end loop;
	return array(
		select case when (q.typed).resolved and pgqueue._in_order(p_namespace, q.typed) then q.typed else pgqueue._resolve(p_namespace, q.request, q.type, true) end
		from (
			select i.request, i.type, pgqueue._typed(i.request, i.type) as typed
			from (select r as request, v_types[array_position(v_declared, r.task_name)] as type from unnest(p_requests) r offset 0) i
			offset 0
		) q);
end
$$;
