-- For _enqueue: enqueues a request that joins a group, and adds the new or existing task to it.
create or replace function pgqueue._join(
	p_namespace text, p_request pgqueue._request, p_wait boolean, p_guarded boolean, p_snapshot boolean)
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
		v_receipt := pgqueue._enqueue(p_namespace, r, p_wait, p_guarded, p_snapshot);
		perform pgqueue._add_members(p_namespace, v_group, array[v_receipt]);
	end if;
	return v_receipt;
end
$$;
