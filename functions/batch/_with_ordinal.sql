-- Sets the position of a receipt's request in its batch.
create or replace function pgqueue._with_ordinal(p_receipt pgqueue.receipt, p_ordinal integer)
returns pgqueue.receipt
language plpgsql
immutable strict
parallel safe
as $$
begin
	p_receipt.ordinal := p_ordinal;
	return p_receipt;
end
$$;
