{{- /* The argument is the type's name. The table has a dropped column, so "select t.* into" would convert the row field by field, which
adds 2% to an enqueue. _adapt_functions restores that form on Citus, which cannot return a whole row. */ -}}
{{- define "read type into y" -}}
y := t from pgqueue.task_type t where t.namespace = p_namespace and t.name = {{ . }};
{{- end -}}

-- Resolves each request of a batch (see _resolve). Most batches have one task type, so it reads that of the first request. If another is
-- needed, it reads all types of the batch in one statement.
-- OUT requests: the resolved requests. OUT lock_keys: the hash of each one's active key.
-- OUT plain: true if every request is valid, and none has a window key, a sequence key or a respelled key, or joins a group.
--
-- This is a loop rather than a query, because starting a query costs as much as resolving several requests.
create or replace function pgqueue._resolve_all(
	p_namespace text, p_requests pgqueue._request[], out requests pgqueue._request[], out lock_keys uuid[], out plain boolean)
returns record
language plpgsql
stable
as $$
declare
	r pgqueue._request;
	y pgqueue.task_type;
	v_name text := (p_requests[1]).task_name; -- the name for which y was looked up
	v_declared text[];
	v_types pgqueue.task_type[];
begin
	requests := '{}'::pgqueue._request[];
	{{ template "read type into y" "v_name" }}
	foreach r in array p_requests loop
		if r.task_name is distinct from v_name then
			if v_declared is null then
				select d.names, d.types into v_declared, v_types from pgqueue._declared_types(p_namespace, p_requests) d;
			end if;
			v_name := r.task_name;
			y := v_types[array_position(v_declared, v_name)];
		end if;
		r := pgqueue._resolve(p_namespace, r, y);
		requests := array_append(requests, r);
		lock_keys := array_append(lock_keys, r.lock_key);
		plain := plain is not false and num_nonnulls(r.refusal, r.window_hash, r.sequence_key, r.own_spellings) = 0
			and r.grouped is not true;
	end loop;
end
$$;
