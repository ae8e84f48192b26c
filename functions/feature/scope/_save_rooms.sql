-- Writes what a claim has changed in the resource keys p_rooms, which it has locked, and returns them with their saved lines. A key's field
-- "asking" lists its tasks among p_started. p_costs maps the ID of each task with costs to them. p_fence: the last fencing token.
create or replace function pgqueue._save_rooms(
	p_namespace text, p_rooms pgqueue._room[], p_started pgqueue.claimed_task[], p_costs jsonb, p_fence bigint, p_now timestamptz)
returns pgqueue._room[]
language plpgsql
volatile
as $$
declare
	v_room pgqueue._room;
	v_key text;
	v_stalls uuid[];
	v_advance boolean;
	v_rated boolean;
	v_min_writes bigint;
	v_max_writes bigint;
begin
	foreach v_room in array p_rooms loop
		-- A line's bound moves with every fourth write, and at once after many starts or if it may have a scout.
		v_advance := v_advance or cardinality(v_room.lines) > 0 and (v_room.writes % 4 = 3 or cardinality(v_room.asking) > 16
			or (v_room.lines[1]).scout is not null);
		v_rated := v_rated or v_room.per is not null;
		v_min_writes := least(v_min_writes, v_room.writes);
		v_max_writes := greatest(v_max_writes, v_room.writes);
		continue when v_room.stalls = '{}';
		-- This precedes the move of the bounds, so that a task which relies on one of these rows is either visible then, or keeps the row.
		v_key := v_room.key;
		v_stalls := v_room.stalls;
		delete from pgqueue.resource_stall s
		where s.namespace = p_namespace and s.ctid = any (array(
			select o.ctid from pgqueue.resource_stall o where o.namespace = p_namespace and o.key = v_key and o.id = any (v_stalls)
			for update skip locked));
	end loop;
	if v_advance then
		p_rooms := pgqueue._advance_lines(p_namespace, p_rooms);
	end if;
	perform pgqueue._save_holders(p_namespace, p_rooms, p_fence, v_min_writes, v_max_writes);
	if v_rated then
		perform pgqueue._delete_charges(p_namespace, p_rooms);
		if p_started is not null then
			perform pgqueue._record_starts(p_namespace, p_rooms, p_costs, p_now);
			if p_costs is not null then
				perform pgqueue._record_charges(p_namespace, p_started, p_rooms, p_costs, p_now);
			end if;
		end if;
	end if;
	return p_rooms;
end
$$;
