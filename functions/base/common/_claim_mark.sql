-- Returns the key of the advisory lock that marks transaction p_xid as a claim (see _mark_claim). The upper 32 bits are "pgqc" in ASCII,
-- and the lower 32 are p_xid. int8in and xidout convert p_xid, because there is no cast from xid to bigint, and casting through text would
-- take twice as many function calls.
create or replace function pgqueue._claim_mark(p_xid xid)
returns bigint
language sql
stable
parallel safe
as $$ select bigint '8099567124864827392' + int8in(xidout(p_xid)) $$;
