-- For a claim that has taken the due tasks of one priority, which has no fairness keys: finds out with one query what is left. See
-- _claim_queue for the arguments and for next_due, which covers only this priority. lower: true if a lower priority has tasks, or null.
create or replace function pgqueue._rest_of_queue(
	p_namespace text, p_queue text, p_priority integer, p_task_names text[], p_now timestamptz, out next_due timestamptz, out lower boolean)
returns record
language plpgsql
stable
as $$
begin
	select (
			select case when (t.name = any (p_task_names)) is not false and pgqueue._is_capable(p_task_names, t.policy)
				then t.run_after else '-infinity' end
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = p_priority
				and t.lane = {{ template "unkeyed lane" }} and t.run_after > p_now
			order by t.run_after limit 1
		), (
			select true from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority < p_priority
			order by t.priority desc limit 1)
	into next_due, lower;
end
$$;
