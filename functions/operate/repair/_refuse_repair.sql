-- Builds the error receipt of an edit or a copy that one task does not allow. Its detail has the clause p_reason, which names no task, so
-- that a preview can count the tasks by reason.
create or replace function pgqueue._refuse_repair(p_code text, p_verb text, p_task_id uuid, p_reason text, p_detail jsonb)
returns pgqueue.receipt
language plpgsql
stable
as $$
begin
	return pgqueue._error_receipt(p_code,
		format('%scannot %s task %s, %s', case when p_code = 'PQ009' then 'invalid state: ' end, p_verb, p_task_id, p_reason),
		jsonb_build_object('task_id', p_task_id, 'reason', p_reason) || p_detail);
end
$$;
