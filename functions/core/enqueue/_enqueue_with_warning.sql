-- For _enqueue: enqueues a resolved request that has a warning (see _add_warning). It raises the warning, and also returns it in
-- the receipt, because most drivers drop the server's notices. The other parameters are passed on.
create or replace function pgqueue._enqueue_with_warning(
	p_namespace text, p_request pgqueue._request, p_wait boolean, p_guarded boolean, p_fixed_snapshot boolean)
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	v_detail constant jsonb := (r.refusal).error_detail;
	v_receipt pgqueue.receipt;
begin
	r.refusal := null;
	r.resolved := true;
	v_receipt := pgqueue._enqueue(p_namespace, r, p_wait, p_guarded, p_fixed_snapshot);
	if v_receipt.error_code is null then
		v_receipt.error_detail := v_detail;
		perform pgqueue._raise_warning(v_detail, v_receipt.disposition = 'REUSED');
	end if;
	return v_receipt;
end
$$;
