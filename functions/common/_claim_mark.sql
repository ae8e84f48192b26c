-- The advisory lock key that identifies a transaction as a claim. The upper half spells "pgqc".
create or replace function pgqueue._claim_mark(p_xid xid)
returns bigint
language sql
stable
parallel safe
as $$ select bigint '8099567124864827392' + p_xid::text::bigint $$;
