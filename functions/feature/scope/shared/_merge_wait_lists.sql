-- Returns p_lists, extended so that they cover the tasks at the starts of p_added. p_keys: the resource keys of those tasks, if known.
create or replace function pgqueue._merge_wait_lists(p_lists pgqueue._wait_list[], p_added pgqueue._wait_list[], p_keys text[])
returns pgqueue._wait_list[]
language plpgsql
immutable
parallel safe
as $$
declare
	v_added pgqueue._wait_list;
	v_list pgqueue._wait_list;
begin
	<<adding>>
	foreach v_added in array p_added loop
		for i in 1 .. cardinality(p_lists) loop
			v_list := p_lists[i];
			continue when (v_list.queue, v_list.priority) <> (v_added.queue, v_added.priority);
			if (v_added.due, v_added.id) < (v_list.due, v_list.id) then
				v_list.due := v_added.due;
				v_list.id := v_added.id;
				p_lists[i] := v_list;
			end if;
			if (v_added.due, v_added.id) < (v_list.other_due, v_list.other_id) and (v_list.other_key = any (p_keys)) is not true then
				v_list.other_due := v_added.due;
				v_list.other_id := v_added.id;
				p_lists[i] := v_list;
			end if;
			continue adding;
		end loop;
		p_lists := p_lists || v_added;
	end loop;
	return p_lists;
end
$$;
