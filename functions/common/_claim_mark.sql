-- The advisory lock key that marks transaction p_xid as a claim (see _mark_claim). Its upper 32 bits are "pgqc" in ASCII. There is no cast
-- from xid to bigint, and one through text would take twice as many calls.
create or replace function pgqueue._claim_mark(p_xid xid)
returns bigint
language sql
stable
parallel safe
as $$ select bigint '8099567124864827392' + int8in(xidout(p_xid)) $$;
