-- Turns floors on or off for resource keys that the caller has locked. A floor is a due time at which scans for a key's waiting tasks
-- start, so that they skip dead index entries (see _move_floors). Floors are therefore useful only while an old snapshot prevents the
-- removal of those entries.
--
-- A key is checked on every 128th write of its state by a claim. The ID of the transaction that ran the previous check is in
-- resource_state.checked_xid. If a snapshot older than that transaction still exists, the key's floors are created or kept. Otherwise they
-- are removed.
--
-- p_capacities: the keys' states, read before _save_holders incremented their write counters.
create or replace function pgqueue._check_floors(p_namespace text, p_capacities pgqueue._room[])
returns void
language plpgsql
volatile
as $$
declare
	v_xid constant bigint := pg_current_xact_id()::text::bigint;
	v_key record;
	v_state record;
	v_floors pgqueue._wait_floor[];
begin
	for v_key in select r.key, (r.writes + 1) / 8 as epoch from unnest(p_capacities) r where r.writes % 128 = 127 loop
		select s.checked_xid, s.floors into v_state
		from pgqueue.resource_state s
		where s.namespace = p_namespace and s.key = v_key.key and s.epoch = v_key.epoch;
		v_floors := case when pgqueue._old_snapshot_exists(v_state.checked_xid)
			then coalesce(v_state.floors, pgqueue._first_floors(p_namespace, v_key.key)) end;
		update pgqueue.resource_state s
		set checked_xid = v_xid, floors = v_floors
		where s.namespace = p_namespace and s.key = v_key.key and s.epoch = v_key.epoch;
	end loop;
end
$$;
