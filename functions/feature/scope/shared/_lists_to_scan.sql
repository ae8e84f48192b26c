-- Returns the wait lists of those keys of p_capacities that have a free slot, with the key of each and how many tasks to read from it: one
-- for each free slot, but at most p_limit. A list whose proxy is in force begins past the tasks that the proxy is known to stand for.
-- proxies: whether there is such a list.
-- p_queue and p_min_priority select lists, and p_reached_since the keys that may have reached their limit since then.
create or replace function pgqueue._lists_to_scan(
	p_capacities pgqueue._key_capacity[], p_limit integer, p_queue text default null, p_min_priority integer default null,
	p_reached_since timestamptz default null,
	out lists pgqueue._wait_list[], out keys text[], out limits integer[], out proxies boolean)
returns record
language plpgsql
immutable
as $$
declare
	v_capacity pgqueue._key_capacity;
	v_list pgqueue._wait_list;
begin
	foreach v_capacity in array p_capacities loop
		continue when v_capacity.free <= 0 or v_capacity.below_limit_since <= p_reached_since;
		foreach v_list in array v_capacity.wait_lists loop
			continue when v_list.queue <> p_queue or v_list.priority < p_min_priority;
			if v_list.proxy is not null then -- the other key may have free capacity, although the proxy is still blocked
				select case when count(*) = 0 then v_list.proxy end into v_list.proxy
				from unnest(p_capacities) r where r.key = v_list.other_key and r.free > 0 and r.first_id is null;
			end if;
			if v_list.proxy is not null then
				proxies := true;
				v_list.due := v_list.other_due;
				v_list.id := v_list.other_id;
			end if;
			lists := array_append(lists, v_list);
			keys := array_append(keys, v_capacity.key);
			limits := array_append(limits, least(v_capacity.free, p_limit));
		end loop;
	end loop;
end
$$;
