-- Selects the next tasks for find_tasks to check. The search goes down through the IDs from p_before (exclusive) to p_from, in small steps
-- because each task may cost a disk read.
--
-- p_attempted: true if the search can match only tasks that have a row in attempt. p_successful: true if it can match SUCCESSFUL tasks.
-- p_candidates: see _history_candidates.
-- next_id: this step covers the IDs from next_id up to p_before. Null if it reaches p_from.
-- live, history: the IDs to check in task_live and task_history. They include every possible match in the step's range, and may include
-- lower IDs. Null means all tasks in that range, which a range scan reads more cheaply than a lookup per ID.
create or replace function pgqueue._search_step(
	p_namespace text, p_from uuid, p_before uuid, p_attempted boolean, p_successful boolean, p_candidates uuid[],
	out live uuid[], out history uuid[], out next_id uuid)
returns record
language plpgsql
stable
as $$
declare
	v_step constant integer := 250;
	v_attempted uuid[];
	v_history_end uuid;
begin
	select t.id into next_id
	from pgqueue.task_live t
	where t.namespace = p_namespace and t.id >= p_from and t.id < p_before
	order by t.id desc offset v_step - 1 limit 1;
	if p_attempted and next_id is not null then
		-- Every match in task_live also has a row in attempt, so either table can supply the IDs. Use the table in which the next v_step
		-- IDs cover the wider range. Using attempt skips a backlog of tasks that have never run.
		v_attempted := array(
			select distinct a.task_id from pgqueue.attempt a
			where a.namespace = p_namespace and a.task_id >= p_from and a.task_id < p_before
			order by a.task_id desc
			limit v_step);
		if coalesce(v_attempted[v_step] < next_id, true) then
			live := v_attempted;
			next_id := live[v_step];
		end if;
	end if;
	if p_candidates is not null then
		history := array(select c.id from unnest(p_candidates) c (id) where c.id >= p_from and c.id < p_before limit v_step);
	elsif not p_successful then
		history := array(
			select t.id from pgqueue.task_history t
			where t.namespace = p_namespace and t.status <> 'SUCCESSFUL' and t.id >= p_from and t.id < p_before
			order by t.id desc
			limit v_step);
	elsif p_attempted then
		history := array(
			select distinct a.task_id from pgqueue.attempt a
			where a.namespace = p_namespace and a.task_id >= p_from and a.task_id < p_before
			order by a.task_id desc
			limit v_step);
	else
		select t.id into v_history_end
		from pgqueue.task_history t
		where t.namespace = p_namespace and t.id >= p_from and t.id < p_before
		order by t.id desc offset v_step - 1 limit 1;
	end if;
	next_id := greatest(next_id, v_history_end, history[v_step]);
end
$$;
