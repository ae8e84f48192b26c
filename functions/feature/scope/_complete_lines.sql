-- Part of _read_rooms. Adds the lines in resource_stall, whose rows a key's field "stalls" lists, and forgets the scouts that are no longer
-- blocked (see the type _line).
create or replace function pgqueue._complete_lines(p_namespace text, p_rooms pgqueue._room[])
returns pgqueue._room[]
language plpgsql
stable
as $$
declare
	v_rooms pgqueue._room[] := p_rooms;
	v_index integer;
	v_line integer;
	v_lines pgqueue._line[];
begin
	for v_index, v_lines in
		select r.ordinality::integer, s.lines
		from unnest(p_rooms) with ordinality r
		cross join lateral (select o.lines from pgqueue.resource_stall o where o.namespace = p_namespace and o.key = r.key offset 0) s
		where r.stalls <> '{}'
	loop
		v_rooms[v_index].lines := pgqueue._merge_lines((v_rooms[v_index]).lines, v_lines, null);
	end loop;
	for v_index, v_line in
		select r.ordinality::integer, l.ordinality::integer
		from unnest(p_rooms) with ordinality r
		cross join lateral unnest(r.lines) with ordinality l
		left join lateral (
			select o.waits_for, o.claimable from pgqueue.task_live o where o.namespace = p_namespace and o.id = l.scout limit 1
		) t on true
		where l.scout is not null and (t.waits_for = pgqueue._key_wait(l.other_key) and not t.claimable) is not true
	loop
		v_rooms[v_index].lines[v_line].scout := null;
	end loop;
	return v_rooms;
end
$$;
