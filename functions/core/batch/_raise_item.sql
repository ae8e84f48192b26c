-- Raises the first error among a batch's receipts, if there is one. The error's message and detail include the position of the rejected
-- request in the batch.
create or replace function pgqueue._raise_item(p_receipts pgqueue.receipt[])
returns void
language plpgsql
immutable
as $$
declare
	v_receipt pgqueue.receipt;
begin
	select r.* into v_receipt from unnest(p_receipts) r where r.error_code is not null limit 1;
	if found then
		v_receipt.error_message := format('item %s: %s', v_receipt.ordinal, v_receipt.error_message);
		v_receipt.error_detail := coalesce(v_receipt.error_detail, '{}') || jsonb_build_object('ordinal', v_receipt.ordinal);
		perform pgqueue._raise(v_receipt);
	end if;
end
$$;
