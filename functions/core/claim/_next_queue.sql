-- For a claim from all queues: returns the next queue in name order that has claimable tasks, or null once all queues have been visited.
-- The cycle starts after p_last, wraps around, and ends with p_last.
--
-- p_last: the queue that an earlier claim served last. p_after: the result of the previous call, or null to begin the cycle. p_ranges: see
-- _claim_queue.
create or replace function pgqueue._next_queue(
	p_namespace text, p_after text, p_last text, p_ranges pgqueue._claim_range[], p_now timestamptz)
returns text
language plpgsql
stable
as $$
declare
	v_from text := coalesce(p_after, p_last);
	v_wrapped boolean := p_after <= p_last collate "C";
	v_queue text;
begin
	loop
		if p_ranges is null then
			select t.queue into v_queue from pgqueue.task_live t where t.namespace = p_namespace and t.claimable and t.queue > v_from
			order by 1 limit 1;
		else
			select min(r.queue) into v_queue from unnest(p_ranges) r where r.queue > v_from and r.run_after <= p_now;
		end if;
		exit when v_queue is not null or v_wrapped;
		v_from := '';
		v_wrapped := true;
	end loop;
	return case when v_wrapped is not true or v_queue <= p_last collate "C" then v_queue end;
end
$$;
