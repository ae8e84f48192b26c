-- Returns whether a visible catalog row, whose xmax is p_xmax, has been updated or deleted since the snapshot. pg_locks ignores the
-- snapshot, so without this test, work that has just finished would look abandoned. Read the locks first, and then the row.
create or replace function pgqueue._catalog_row_changed(p_xmax xid)
returns boolean
language sql
stable
as $$
select case when p_xmax = '0' then false
	-- The arithmetic extends the 32-bit ID to 64 bits.
	else pg_xact_status((s.next::text::bigint + age(s.next::xid) - age(p_xmax))::text::xid8) is not distinct from 'committed'
end
from pg_snapshot_xmax(pg_current_snapshot()) s (next)
$$;
