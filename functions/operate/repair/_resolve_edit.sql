-- Decides an edit for edit_task and explain_edits, and reads no table. p_request: the task, as _task_requests returns it.
-- payload: the new payload, or null if the task has it already. refusal: an error receipt if the edit is not allowed.
create or replace function pgqueue._resolve_edit(
	p_namespace text, p_task_id uuid, p_request jsonb, p_type pgqueue.task_type, p_payload jsonb, p_patch jsonb, p_merge jsonb,
	out payload jsonb, out refusal pgqueue.receipt)
returns record
language plpgsql
stable
as $$
declare
	v_edit record;
	v_key text;
	r pgqueue._request;
begin
	v_edit := pgqueue._edited_payload(p_task_id, p_request -> 'payload', p_payload, p_patch, p_merge);
	refusal := v_edit.refusal;
	-- As jsonb, 7.0 equals 7, but a handler may accept only one of them.
	if refusal.error_code is not null or pgqueue._comparable(v_edit.payload)::text = pgqueue._comparable(p_request -> 'payload')::text then
		return;
	end if;
	payload := v_edit.payload;
	r := pgqueue._new_request(p_request ->> 'task_name', p_payload => payload);
	r.resolved := true; -- see _argument_error. _edit_error has checked the nesting of what the edit adds.
	refusal := pgqueue._argument_error(p_namespace, r, coalesce(p_type.max_payload_bytes, 1048576));
	if refusal.error_code is null then
		v_key := pgqueue._changed_key(p_request, p_type, payload);
	end if;
	if v_key is not null then
		refusal := pgqueue._refuse_repair('PQ009', 'edit', p_task_id, 'the new payload would change its ' || v_key, '{"cause": "key"}');
	end if;
end
$$;
