-- Raises an error if the arguments of copy_task are invalid for any task. Otherwise returns their hash, which identifies a repeated call.
create or replace function pgqueue._check_copy_arguments(p_namespace text, p_payload jsonb, p_patch jsonb, p_merge jsonb, p_options jsonb)
returns bytea
language plpgsql
stable
as $$
declare
	v_error constant text := coalesce(pgqueue._edit_error(p_namespace, p_payload, p_patch, p_merge), case
		when jsonb_typeof(p_options) <> 'object' then format('options is a JSON %s, it must be an object', jsonb_typeof(p_options))
		when p_options ?| '{payload,after,needs_success}' then 'options cannot have payload, after or needs_success'
		when p_options ? 'origin' then 'options cannot have origin'
		when p_options is not null then regexp_replace(pgqueue._items_error(jsonb_build_array(p_options)), '^item 1', 'options')
	end);
	v_request pgqueue._request;
	v_refusal pgqueue.receipt;
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	elsif p_options is not null then
		-- The name "t" is a placeholder, because a request needs a task name.
		v_request := pgqueue._parse_item(jsonb '{"task_name": "t"}' || jsonb_strip_nulls(p_options), 1);
		v_request.delay_at_most := null; -- whether it is allowed depends on the type
		v_refusal := coalesce(v_request.refusal, pgqueue._argument_error(p_namespace, v_request));
		if v_refusal.error_code is not null then
			perform pgqueue._raise(v_refusal);
		end if;
	end if;
	return pgqueue._sha256(jsonb_build_array(p_payload is null, pgqueue._comparable(p_payload), p_patch, p_options)
		|| case when p_merge is null then '[]' else jsonb_build_array(p_merge) end); -- stored hashes without a merge stay valid
end
$$;
