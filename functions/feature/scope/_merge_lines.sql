-- Returns p_lines, extended so that they cover the tasks at the starts of p_added. p_keys: the resource keys of those tasks, if known.
create or replace function pgqueue._merge_lines(p_lines pgqueue._line[], p_added pgqueue._line[], p_keys text[])
returns pgqueue._line[]
language plpgsql
immutable
parallel safe
as $$
declare
	v_added pgqueue._line;
	v_line pgqueue._line;
begin
	<<adding>>
	foreach v_added in array p_added loop
		for i in 1 .. cardinality(p_lines) loop
			v_line := p_lines[i];
			continue when (v_line.queue, v_line.priority) <> (v_added.queue, v_added.priority);
			if (v_added.due, v_added.id) < (v_line.due, v_line.id) then
				v_line.due := v_added.due;
				v_line.id := v_added.id;
				p_lines[i] := v_line;
			end if;
			if (v_added.due, v_added.id) < (v_line.other_due, v_line.other_id) and (v_line.other_key = any (p_keys)) is not true then
				v_line.other_due := v_added.due;
				v_line.other_id := v_added.id;
				p_lines[i] := v_line;
			end if;
			continue adding;
		end loop;
		p_lines := p_lines || v_added;
	end loop;
	return p_lines;
end
$$;
