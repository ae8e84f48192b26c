-- Parses one JSON item of enqueue_many, and returns it as the request at position p_ordinal. An invalid time or interval raises no error.
-- Instead, the request's field `refusal` has an error receipt.
create or replace function pgqueue._parse_item(p_item jsonb, p_ordinal integer)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	r pgqueue._request;
begin
	return jsonb_populate_record(r, p_item || jsonb_build_object('ordinal', p_ordinal));
exception when data_exception then
	r.ordinal := p_ordinal;
	r.refusal := pgqueue._error_receipt('22023', left(sqlerrm, 300)); -- the message repeats the value
	return r;
end
$$;
