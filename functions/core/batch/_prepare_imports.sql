-- Resolves the requests of a batch in which some items have an origin (see export_tasks). It takes no locks.
-- p_replacing: whether the caller is about to discard the originals.
create or replace function pgqueue._prepare_imports(p_namespace text, p_requests pgqueue._request[], p_items jsonb, p_replacing boolean)
returns pgqueue._request[]
language plpgsql
stable
as $$
declare
	v_now constant timestamptz := pgqueue._now();
	v_origins constant pgqueue._origin[] := pgqueue._item_origins(p_items);
	v_items constant jsonb[] := array(select jsonb_array_elements(p_items)); -- each use of p_items could decompress all of it
	v_names text[];
	v_types pgqueue.task_type[];
	r pgqueue._request;
	y pgqueue.task_type;
begin
	select d.names, d.types into v_names, v_types from pgqueue._declared_types(p_namespace, p_requests) d;
	foreach r in array p_requests loop
		y := v_types[array_position(v_names, r.task_name)];
		p_requests[r.ordinal] := case when v_origins[r.ordinal] is null then pgqueue._resolve(p_namespace, r, y)
			else pgqueue._resolve_import(p_namespace, r, y, v_items[r.ordinal], v_origins[r.ordinal], p_replacing, v_now) end;
	end loop;
	return p_requests;
end
$$;
