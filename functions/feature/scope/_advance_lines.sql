-- Returns p_rooms with the bounds of each line moved up to its first task, and without the lines that are empty. The caller has locked the
-- keys, so only the tasks that resource_stall covers can be joining a line.
create or replace function pgqueue._advance_lines(p_namespace text, p_rooms pgqueue._room[])
returns pgqueue._room[]
language plpgsql
stable
as $$
declare
	v_rooms pgqueue._room[] := p_rooms;
	v_index integer;
	v_lines pgqueue._line[];
begin
	for v_index, v_lines in
		select r.ordinality::integer, array(
			select row(l.queue, l.priority, f.run_after, f.id, l.other_key, l.scout, coalesce(o.run_after, l.other_due),
				coalesce(o.id, l.other_id))::pgqueue._line
			from unnest(r.lines) l
			cross join lateral (
				select t.run_after, t.id from pgqueue.task_live t
				where {{ template "in line" "r.key" }} and (t.run_after, t.id) >= (l.due, l.id)
				order by t.run_after, t.id limit 1
			) f
			left join lateral (
				-- The first task that the scout does not stand for, or else the last one that is read.
				select s.run_after, s.id
				from (
					select n.*, lead(n.id) over (order by n.run_after, n.id) as next_id
					from (
						select t.run_after, t.id, t.resource_keys from pgqueue.task_live t
						where l.scout is not null and {{ template "in line" "r.key" }}
							and (t.run_after, t.id) >= (l.other_due, l.other_id)
						order by t.run_after, t.id limit 5 * {{ template "max skipped" }}
					) n
				) s
				where s.next_id is null or not {{ template "scouted" "r.key" }}
					-- This claim has not saved its own scouts yet.
					or s.id in (select n.scout from unnest(p_rooms) o cross join lateral unnest(o.lines) n)
				order by s.run_after, s.id limit 1
			) o on true)
		from unnest(p_rooms) with ordinality r
		where cardinality(r.lines) > 0
	loop
		v_rooms[v_index].lines := v_lines;
	end loop;
	return v_rooms;
end
$$;
