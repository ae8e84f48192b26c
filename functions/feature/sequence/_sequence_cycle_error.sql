-- Checks the tasks in p_receipts, which are new group members or children of the task p_task_id. Returns an error receipt if one of them
-- comes after p_task_id in the same sequence, because the two tasks would wait for each other. Otherwise it returns null.
create or replace function pgqueue._sequence_cycle_error(p_namespace text, p_task_id uuid, p_receipts pgqueue.receipt[])
returns pgqueue.receipt
language plpgsql
stable
as $$
declare
	v_entry record;
	v_ordinal integer;
begin
	select e.key, e.number into v_entry from pgqueue._find_entry(p_namespace, p_task_id) e;
	if found then
		select r.ordinal into v_ordinal
		from unnest(p_receipts) r
		cross join lateral {{ template "entry of" "r.task_id" }} e
		where e.key = v_entry.key and e.number > v_entry.number
		order by r.ordinal
		limit 1;
	end if;
	if v_ordinal is null then
		return null;
	end if;
	return pgqueue._error_receipt('22023', format(
		'task %s cannot wait for item %s, which would come after it in their sequence: use another sequence_key', p_task_id, v_ordinal));
end
$$;
