-- Continues a claim that has reached a priority with fairness keys, p_claimed.keyed_priority, through that and all lower ones.
-- p_priority: a priority that is visited without searching for it, see _claim_onward.
create or replace function pgqueue._claim_fairly(
	p_namespace text, p_queue text, p_lease_id uuid, p_task_names text[], p_floor integer, p_limit integer, p_now timestamptz,
	p_priority integer, p_claimed pgqueue._claimed)
returns pgqueue._claimed
language plpgsql
volatile
as $$
declare
	v_claimed pgqueue._claimed := p_claimed;
	v_priority integer := p_claimed.keyed_priority;
	v_known integer;
begin
	loop
		v_claimed := pgqueue._claim_turns(p_namespace, p_queue, p_lease_id, p_task_names, p_floor, p_limit, p_now, v_priority, v_claimed);
		exit when cardinality(v_claimed.tasks) = p_limit;
		v_known := case when p_priority between -100 and v_priority - 1 then p_priority end;
		v_priority := coalesce((
			select t.priority::integer
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority < v_priority and t.priority > coalesce(v_known, -101)
			order by t.priority desc
			limit 1), v_known);
		exit when v_priority is null;
	end loop;
	return v_claimed;
end
$$;
