-- Blocks each of p_tasks on its element of p_keys, or with its element of p_reasons if that is not null. The caller has locked the tasks.
-- Returns p_rooms with lines that cover them. A task that comes from the line of another key becomes that line's scout, if it has none.
-- Its new line then must not skip it, or the scouts of two lines could wait for each other.
create or replace function pgqueue._join_lines(
	p_namespace text, p_rooms pgqueue._room[], p_tasks pgqueue._contender[], p_keys text[], p_reasons text[], p_now timestamptz)
returns pgqueue._room[]
language plpgsql
volatile
as $$
declare
	v_indexes constant jsonb := (select jsonb_object_agg(r.key, r.ordinality) from unnest(p_rooms) with ordinality r);
	v_rows constant tid[] := array(select t.row_id from unnest(p_tasks) t);
	v_task record;
	v_index integer;
	v_line pgqueue._line;
begin
	update pgqueue.task_live t
	set claimable = false, waits_for = coalesce(b.reason, pgqueue._key_wait(b.key)), requeued_at = p_now
	from unnest(v_rows, p_keys, p_reasons) b (row_id, key, reason)
	where t.namespace = p_namespace and t.ctid = b.row_id
		and (t.claimable or t.waits_for <> coalesce(b.reason, pgqueue._key_wait(b.key)));
	for v_task in
		select distinct on (t.blocker, t.priority, t.keys, t.line_key) t.*
		from rows from (unnest(p_keys), unnest(p_reasons), unnest(p_tasks)) t (blocker, reason)
		where t.reason is null
		order by t.blocker, t.priority, t.keys, t.line_key, t.run_after, t.id
	loop
		v_index := (v_indexes -> v_task.blocker)::integer;
		continue when v_index is null;
		p_rooms[v_index].lines := pgqueue._merge_lines((p_rooms[v_index]).lines,
			array[row(v_task.queue, v_task.priority, v_task.run_after, v_task.id, null, null, null, null)::pgqueue._line], v_task.keys);
		continue when (v_task.line_key <> v_task.blocker) is not true;
		for i in 1 .. cardinality((p_rooms[v_index]).lines) loop
			if ((p_rooms[v_index]).lines[i]).other_key = any (v_task.keys) then
				p_rooms[v_index].lines[i].scout := null;
				if ((p_rooms[v_index]).lines[i]).other_key <> v_task.line_key then -- the next scout's scans must not begin past this task
					p_rooms[v_index].lines[i].other_key := null;
				end if;
			end if;
		end loop;
		v_index := (v_indexes -> v_task.line_key)::integer;
		for i in 1 .. coalesce(cardinality((p_rooms[v_index]).lines), 0) loop
			v_line := (p_rooms[v_index]).lines[i];
			continue when (v_line.queue, v_line.priority) <> (v_task.queue, v_task.priority) or v_line.scout is not null;
			v_line.scout := v_task.id;
			if v_line.other_key is distinct from v_task.blocker or (v_line.other_due, v_line.other_id) < (v_line.due, v_line.id) then
				v_line.other_key := v_task.blocker;
				v_line.other_due := v_line.due;
				v_line.other_id := v_line.id;
			end if;
			p_rooms[v_index].lines[i] := v_line;
		end loop;
	end loop;
	return p_rooms;
end
$$;
