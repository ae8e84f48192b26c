-- Raises an error if the settings that a call of declare_task passes do not fit each other, or those that it keeps.
-- p_arguments: the call's, as a JSON object. p_old, p_new: the type before and after the call.
create or replace function pgqueue._check_declared_type(p_arguments jsonb, p_old pgqueue.task_type, p_new pgqueue.task_type)
returns void
language plpgsql
stable
as $$
declare
	v_given_costs constant jsonb := nullif(p_arguments -> 'resource_costs', 'null');
	v_window_error text;
begin
	if v_given_costs is not null or p_new.resource_keys <> coalesce(p_old.resource_keys, '{}') then
		perform pgqueue._check_type_costs(coalesce(v_given_costs, p_new.resource_costs), p_new.resource_keys);
	end if;
	v_window_error := case
		when p_new.window_required <> (p_new.window_length is not null) then 'a declared window key and window_length must be used together'
		when p_arguments -> 'window_key_only' = 'true' and not p_new.window_required then
			format('window_key_only is given, but task %s declares no window key', to_jsonb(p_new.name))
	end;
	if v_window_error is not null then
		perform pgqueue._raise(pgqueue._error_receipt('PQ007', 'invalid_window: ' || v_window_error));
	elsif p_new.on_failure_discarded and p_new.on_failure is null then
		raise exception using errcode = '22023', message = 'on_failure_discarded needs on_failure';
	end if;
end
$$;
