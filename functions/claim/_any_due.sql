-- Whether a queue has a due task of one of these types (null for all). Unlike a claim, it uses no remembered position and sees locked tasks.
create or replace function pgqueue._any_due(p_namespace text, p_queue text, p_task_names text[], p_now timestamptz)
returns boolean
language plpgsql
stable
as $$
declare
	v_priority integer := 101;
begin
	loop
		select t.priority::integer into v_priority
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority < v_priority
		order by t.priority desc
		limit 1;
		exit when not found;
		perform from (values ('t'), ('u')) a (lane)
		cross join lateral (
			select t.id
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = v_priority and t.lane = a.lane
				and t.run_after <= p_now and (t.name = any (p_task_names)) is not false
			order by t.run_after
			limit 1
		) d
		limit 1;
		exit when found;
		perform from pgqueue.task_live t -- the lanes of fairness keys
		where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = v_priority and t.lane < 'l'
			and t.run_after <= p_now and (t.name = any (p_task_names)) is not false
		order by t.lane
		limit 1;
		exit when found;
	end loop;
	return v_priority is not null;
end
$$;
