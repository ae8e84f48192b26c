-- For the gate: an enqueue that joins a group, which then waits for the task that the gate answers with.
create or replace function pgqueue._join(
	p_namespace text, p_request pgqueue._request, p_wait boolean, p_guarded boolean, p_snapshot boolean, p_reserved uuid[])
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	v_group uuid := r.group_id;
	v_receipt pgqueue.receipt := pgqueue._not_open(p_namespace, v_group);
begin
	if v_receipt.error_code is null then
		r.group_id := null;
		r.grouped := true;
		v_receipt := pgqueue._gate(p_namespace, r, p_wait, p_guarded, p_snapshot, p_reserved);
		perform pgqueue._add_members(p_namespace, v_group, array[v_receipt]);
	end if;
	return v_receipt;
end
$$;
