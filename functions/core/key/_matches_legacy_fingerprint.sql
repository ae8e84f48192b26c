-- Returns true if p_fingerprint, which is stored for a window key, differs from p_request's only because of an older release or
-- declaration. p_task_id: the window's task. The function hashes the request again in these forms:
--
-- - With the first request's trace context. A client built for schema 35 or earlier does not list the members that its propagator adds to
--   the metadata, so they are hashed. Either request may come from such a client.
-- - With its resource keys in the old order. Schemas up to 13 did not sort them if the task type declared resource keys of its own. It
--   first tries the order from _legacy_resource_key_order, and then the order stored in the task.
-- - With a delay of zero in place of none, or the reverse. Up to schema 41, Go and the CLI sent none for zero. They still do where that
--   would change a fingerprint for nothing: if they pass a window key without LATEST. They cannot see a key that the type declares.
-- - With the trailing zeros of the numbers in its fairness, sequence and resource keys, which schemas up to 46 kept.
-- - With its active key in each other spelling (see core/spelling/README.md).
-- - If the type takes its active key from the payload, with that of each declared or former template or selector, and with none.
create or replace function pgqueue._matches_legacy_fingerprint(p_namespace text, p_request pgqueue._request, p_fingerprint bytea,
	p_task_id uuid)
returns boolean
language plpgsql
stable
as $$
declare
	r alias for p_request;
	y pgqueue.task_type;
	v_given pgqueue._request;
	v_delay interval;
	v_key text;
	v_keys text[];
	v_stored text[];
	v_metadata jsonb;
	v_fields text;
begin
	select t.resource_keys, t.metadata into v_stored, v_metadata from pgqueue.task t where t.namespace = p_namespace and t.id = p_task_id;
	select t.* into y from pgqueue.task_type t where t.namespace = p_namespace and t.name = r.task_name;
	v_given := r;
	v_given.fairness_key := pgqueue._written_key(array[y.fairness_key], r.fairness_key, r.payload);
	v_given.sequence_key := pgqueue._written_key(array[y.sequence_key], r.sequence_key, r.payload);
	if y.resource_keys is not null then
		v_given.resource_keys := array(
			select distinct pgqueue._written_key(y.resource_keys, k, r.payload) collate "C" from unnest(r.resource_keys) k order by 1);
	end if;
	if v_given.fairness_key <> r.fairness_key or v_given.sequence_key <> r.sequence_key
			or not v_given.resource_keys <@ r.resource_keys then
		if pgqueue._matches_legacy_fingerprint(p_namespace, v_given, p_fingerprint, p_task_id) then
			return true;
		end if;
	end if;
	r.task_name := coalesce(y.key_name, r.task_name);
	v_fields := coalesce(r.metadata ->> {{ template "trace fields" }}, v_metadata ->> {{ template "trace fields" }});
	if v_fields is not null then
		if v_metadata is not null and pgqueue._without_trace(r.metadata, v_fields)::text
				is not distinct from pgqueue._without_trace(v_metadata, v_fields)::text then
			r.metadata := v_metadata;
		else -- the task may have been pruned or changed, so assume that the first request had the same trace context
			r.metadata := pgqueue._without_trace(r.metadata, null);
		end if;
	end if;
	v_keys := array_prepend(r.active_key, pgqueue._payload_spellings(y, 'active_key', r.active_key, r.payload)) || array(
		select unnest(array_append(pgqueue._payload_keys(s.template, s.selector, r.payload), null))
		from pgqueue._key_sources(y, 'active_key') s);
	v_given := r;
	foreach v_delay in array case when r.run_after is null and coalesce(r.delay, interval '0') = interval '0'
				and (r.on_duplicate = 'LATEST' or num_nonnulls(y.window_selector, y.window_key_template) > 0)
			then array[r.delay, case when r.delay is null then interval '0' end] else array[r.delay] end loop
		r := v_given;
		r.delay := v_delay;
		if y.resource_keys is not null and pgqueue._fingerprint(r) <> p_fingerprint then
			r.resource_keys := pgqueue._legacy_resource_key_order(y.resource_keys, r);
			if pgqueue._fingerprint(r) <> p_fingerprint and v_stored @> r.resource_keys and v_stored <@ r.resource_keys then
				r.resource_keys := v_stored;
			end if;
		end if;
		foreach v_key in array v_keys loop
			r.active_key := v_key;
			if pgqueue._fingerprint(r) = p_fingerprint then
				return true;
			end if;
		end loop;
	end loop;
	return false;
end
$$;
