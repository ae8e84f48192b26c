-- Turns the floors of resource keys (see _move_floors) on or off in resource_state, every 128th time that a claim writes a key's state. The
-- key gets or keeps floors if a snapshot still exists that is older than resource_state.checked_xid, the transaction in which this function
-- last examined the key. Such a snapshot keeps dead index entries. If there is none, the key's floors are removed. The caller has locked
-- the keys.
-- p_capacities: the keys' states as they were read before _save_holders counted this write.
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
