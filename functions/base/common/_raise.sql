-- Raises the error that a receipt carries (see _error_receipt). DETAIL holds error_detail as JSON, for clients to parse.
create or replace function pgqueue._raise(p_receipt pgqueue.receipt)
returns void
language plpgsql
immutable
as $$
declare
	v_hint text := case p_receipt.error_code
		when 'PQ001'
			then 'A window key identifies one request. Use a new key, wait for the window to expire, '
				'or expire it with pgqueue.forget_window().'
		when 'PQ002'
			then 'The window key and the active key belong to different tasks. Wait for the active key''s task to finish, '
				'or use only one key.'
		when 'PQ003' then 'This task type declares its key. Omit the argument, or pass the declared value.'
		when 'PQ004' then 'This task type is declared unique. Provide its key in the payload or the call.'
		when 'PQ005' then 'See the type''s selectors in pgqueue.task_type, and change them with pgqueue.declare_task().'
		when 'PQ006' then 'A key is 1 to 512 bytes of UTF-8 without control characters, compared byte for byte.'
		when 'PQ007'
			then 'Pass window_key and window_length together. The length must be positive, at most 3650 days, in whole milliseconds, '
				'without months and years.'
		when '40001' then 'Roll back and run the transaction again.'
		else 'Nothing was written.'
	end;
begin
	if p_receipt.error_code = '40001' then
		raise exception using errcode = '40001', message = p_receipt.error_message, hint = v_hint,
			detail = p_receipt.error_detail::text, schema = 'pgqueue', constraint = 'unique_enqueue_race';
	elsif p_receipt.error_detail is not null then
		raise exception using errcode = p_receipt.error_code, message = p_receipt.error_message, hint = v_hint,
			detail = p_receipt.error_detail::text;
	end if;
	raise exception using errcode = p_receipt.error_code, message = p_receipt.error_message, hint = v_hint;
end
$$;
