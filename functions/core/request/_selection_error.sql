-- Returns the error receipt for a path that yields no declared key. p_problem: why, or null if the path finds nothing.
create or replace function pgqueue._selection_error(p_task_name text, p_what text, p_path text, p_problem text)
returns pgqueue.receipt
language plpgsql
stable
as $$
declare
	v_subject constant text := format('selector %s of %s for task %s', p_path, p_what, to_jsonb(p_task_name));
	v_detail constant jsonb := jsonb_build_object('what', p_what, 'selector', p_path);
begin
	if p_problem is null then
		return pgqueue._error_receipt('PQ004', format('uniqueness_required: %s finds nothing in the payload', v_subject), v_detail);
	end if;
	return pgqueue._error_receipt('PQ005', format('key_selector_failed: %s: %s', v_subject, p_problem), v_detail);
end
$$;
