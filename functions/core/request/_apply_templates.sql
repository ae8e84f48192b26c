-- Part of _resolve. Expands the key templates of the task type (see _template_keys) with the request's payload, and returns the request
-- with the resulting fairness key and resource keys. If the request already has a fairness key, that key is kept. If the request already
-- has resource keys, the type's keys are added to them. If a template yields no valid key, the request's field `refusal` is set to an error
-- receipt.
--
-- The resource keys are sorted, because their order affects the hash that identifies a repeated request (see _fingerprint).
create or replace function pgqueue._apply_templates(p_request pgqueue._request, p_type pgqueue.task_type)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	r alias for p_request;
	y alias for p_type;
	v_template text;
	v_keys text[];
begin
	if r.fairness_key is null and y.fairness_key is not null then
		v_keys := pgqueue._template_keys(y.fairness_key, r.payload);
		if (cardinality(v_keys) = 1 and v_keys[1] <> '') is not true then
			r.refusal := pgqueue._template_error('fairness_key', y.fairness_key, r.task_name);
			return r;
		end if;
		r.fairness_key := v_keys[1];
	end if;
	if y.resource_keys is null then
		return r;
	end if;
	v_keys := '{}'::text[];
	foreach v_template in array y.resource_keys loop
		v_keys := v_keys || pgqueue._template_keys(v_template, r.payload);
	end loop;
	if array_position(v_keys, null) is not null then
		r.refusal := pgqueue._error_receipt('PQ005',
			format('key_selector_failed: resource_keys %s of task %s: a path finds nothing in the payload, or no string, number or boolean',
				to_jsonb(y.resource_keys), to_jsonb(r.task_name)),
			jsonb_build_object('what', 'resource_keys', 'selector', y.resource_keys));
	elsif r.resource_keys is not null or cardinality(v_keys) > 1 then
		v_keys := array(select unnest(r.resource_keys) collate "C" union select unnest(v_keys) collate "C" order by 1);
	end if;
	r.resource_keys := v_keys;
	return r;
end
$$;
