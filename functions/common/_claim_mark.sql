-- The advisory lock key that identifies a transaction as a claim. The upper half spells "pgqc".
-- There is no cast from xid to bigint, and one through text would take twice as many calls.
create or replace function pgqueue._claim_mark(p_xid xid)
returns bigint
language sql
stable
parallel safe
as $$ select bigint '8099567124864827392' + int8in(xidout(p_xid)) $$;
