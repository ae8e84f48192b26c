-- Returns the receipt with its ordinal, the position of its request in the batch, set to p_ordinal. Returns null for a null receipt.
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
