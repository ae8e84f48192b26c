-- Returns true if p_fingerprint, which is stored for a window key, differs from p_request's only because of an older release.
-- p_task_id: the window's task. The function hashes the request again in these forms:
--
-- - With the first request's trace context. A client built for schema 35 or earlier does not list the members that its propagator adds to
--   the metadata, so they are hashed. Either request may come from such a client.
-- - With its resource keys in the old order. Schemas up to 13 did not sort them if the task type declared resource keys of its own. It
--   first tries the order from _legacy_resource_key_order, and then the order stored in the task.
create or replace function pgqueue._matches_legacy_fingerprint(p_namespace text, p_request pgqueue._request, p_fingerprint bytea,
	p_task_id uuid)
returns boolean
language plpgsql
stable
as $$
declare
	r alias for p_request;
	v_declared text[];
	v_stored text[];
	v_metadata jsonb;
	v_fields text;
begin
	select t.resource_keys, t.metadata into v_stored, v_metadata from pgqueue.task t where t.namespace = p_namespace and t.id = p_task_id;
	select y.resource_keys into v_declared from pgqueue.task_type y where y.namespace = p_namespace and y.name = r.task_name;
	r.task_name := pgqueue._key_name(p_namespace, r.task_name);
	v_fields := coalesce(r.metadata ->> {{ template "trace fields" }}, v_metadata ->> {{ template "trace fields" }});
	if v_fields is not null then
		if v_metadata is not null and pgqueue._without_trace(r.metadata, v_fields)::text
				is not distinct from pgqueue._without_trace(v_metadata, v_fields)::text then
			r.metadata := v_metadata;
		else -- the task may have been pruned or changed, so assume that the first request had the same trace context
			r.metadata := pgqueue._without_trace(r.metadata, null);
		end if;
	end if;
	if v_declared is not null and pgqueue._fingerprint(r) <> p_fingerprint then
		r.resource_keys := pgqueue._legacy_resource_key_order(v_declared, r);
		if pgqueue._fingerprint(r) <> p_fingerprint and v_stored @> r.resource_keys and v_stored <@ r.resource_keys then
			r.resource_keys := v_stored;
		end if;
	end if;
	return pgqueue._fingerprint(r) = p_fingerprint;
end
$$;
