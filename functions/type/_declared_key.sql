-- One key of an enqueue, as its type declares it: selected from the payload, required of the caller, or simply as given. A selected string is the
-- key itself; a number or boolean gives its JSON text; an object or array gives the SHA-256 of its canonical JSON.
create or replace function pgqueue._declared_key(
	p_task_name text, p_what text, p_required boolean, p_selector jsonpath, p_payload jsonb, p_given text,
	out key text, out refusal pgqueue.receipt)
returns record
language plpgsql
stable
as $$
declare
	v_selector constant jsonb := jsonb_build_object('what', p_what, 'selector', p_selector::text);
	v_found jsonb;
	v_failed text;
begin
	if p_selector is null then
		key := p_given;
		if p_required and p_given is null then
			refusal := pgqueue._refusal('PQ004', format('uniqueness_required: task %s must carry %s', to_jsonb(p_task_name), p_what),
				jsonb_build_object('what', p_what));
		end if;
		return;
	end if;
	-- A lax path of member names cannot fail. It needs no subtransaction, which costs two round trips on Citus.
	if v_selector ->> 'selector' ~ E'^[$]([.]"[^"\\\\]*")*$' then
		v_found := jsonb_path_query_array(p_payload, p_selector);
	else
		begin
			v_found := jsonb_path_query_array(p_payload, p_selector);
		exception when data_exception then
			v_failed := sqlerrm;
		end;
	end if;
	if jsonb_array_length(v_found) > 1 then
		v_failed := format('it selects %s values, and must select one', jsonb_array_length(v_found));
	end if;
	key := case when v_failed is not null then null when jsonb_typeof(v_found -> 0) in ('object', 'array') then encode(pgqueue._sha256(v_found -> 0), 'hex') else v_found ->> 0 end;
	if v_failed is not null then
		refusal := pgqueue._refusal('PQ005',
			format('key_selector_failed: selector %s of %s for task %s: %s', p_selector, p_what, to_jsonb(p_task_name), v_failed), v_selector);
	elsif key is null then
		refusal := pgqueue._refusal('PQ004',
			format('uniqueness_required: selector %s of %s for task %s finds nothing in the payload', p_selector, p_what, to_jsonb(p_task_name)), v_selector);
	elsif p_given <> key then
		refusal := pgqueue._mismatch(p_task_name, p_what, p_given, key);
	end if;
end
$$;
