-- Claims within an exception block, for REPEATABLE READ and SERIALIZABLE: there a claim fails when another took a task after the snapshot, and
-- the error says what to do.
create or replace function pgqueue._claim_strictly(
	p_namespace text, p_queue text, p_lease_id uuid, p_task_names text[], p_floor integer, p_limit integer, p_now timestamptz, p_setting text)
returns pgqueue._claimed
language plpgsql
volatile
as $$
begin
	return pgqueue._claim_onward(p_namespace, p_queue, p_lease_id, p_task_names, p_floor, p_limit, p_now, p_setting);
exception when serialization_failure then
	raise exception using errcode = '40001', message = sqlerrm,
		hint = format('Claim at READ COMMITTED, where concurrent claims do not conflict. This transaction is %s.', upper(current_setting('transaction_isolation')));
end
$$;
