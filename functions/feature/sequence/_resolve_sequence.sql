-- Part of _resolve. Returns the request with its sequence key set, and with continue_sequence stored in its policy. If the request has no
-- sequence key, the key is computed from the task type's template, if any (see _template_keys). If the key is invalid, or the request sets
-- continue_sequence without a key, the field `refusal` is set to an error receipt.
create or replace function pgqueue._resolve_sequence(p_request pgqueue._request, p_type pgqueue.task_type)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	r alias for p_request;
	y alias for p_type;
	v_keys text[];
begin
	if r.sequence_key is null and y.sequence_key is not null then
		v_keys := pgqueue._template_keys(y.sequence_key, r.payload);
		if (cardinality(v_keys) = 1 and v_keys[1] <> '') is not true then
			r.refusal := coalesce(r.refusal, pgqueue._template_error('sequence_key', y.sequence_key, r.task_name));
			return r;
		end if;
		r.sequence_key := v_keys[1];
	end if;
	if r.sequence_key is not null then
		r.refusal := coalesce(r.refusal, pgqueue._key_error('sequence_key', r.sequence_key));
		if coalesce(r.continue_sequence, y.continue_sequence) then
			r.policy := coalesce(r.policy, '{}') || '{"continue_sequence": true}';
		end if;
	elsif r.continue_sequence then
		r.refusal := coalesce(r.refusal, pgqueue._error_receipt('22023', 'continue_sequence is true, which needs a sequence_key'));
	end if;
	return r;
end
$$;
