-- _enqueue_with_warning for _batch, whose parameters it has. It raises each distinct warning once.
create or replace function pgqueue._batch_with_warnings(
	p_namespace text, p_requests pgqueue._request[], p_wait boolean, p_continue boolean, p_ids uuid[])
returns pgqueue.receipt[]
language plpgsql
volatile
as $$
declare
	v_details jsonb[] := array_fill(null::jsonb, array[cardinality(p_requests)]);
	v_receipt pgqueue.receipt;
	v_receipts pgqueue.receipt[];
	r pgqueue._request;
begin
	foreach r in array p_requests loop
		continue when ((r.refusal).error_detail ? 'warning') is not true;
		v_details[r.ordinal] := (r.refusal).error_detail;
		r.refusal := null;
		p_requests[r.ordinal] := r;
	end loop;
	foreach v_receipt in array pgqueue._batch(p_namespace, p_requests, p_wait, p_continue, p_ids) loop
		if v_receipt.error_code is null then
			v_receipt.error_detail := v_details[v_receipt.ordinal];
		end if;
		v_receipts := array_append(v_receipts, v_receipt);
	end loop;
	perform pgqueue._raise_warning(w.error_detail, bool_and(w.disposition = 'REUSED'))
	from unnest(v_receipts) w
	where w.error_detail ? 'warning'
	group by w.error_detail;
	return v_receipts;
end
$$;
