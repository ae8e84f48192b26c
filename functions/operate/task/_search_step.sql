-- Selects the next tasks for find_tasks to check against its filters. find_tasks searches in descending ID order, from p_before (exclusive)
-- down to p_from. Each call of this function covers only a small part of that range, because each task may cost a disk read.
--
-- p_attempted: true if the search can match only tasks that have a row in the attempt table.
-- p_successful: true if the search can match SUCCESSFUL tasks.
-- p_candidates: the only IDs in task_history that can match, or null if they are not known (see _history_candidates).
-- p_live_candidates: the same for task_live (see _live_candidates).
-- next_id: the lower end of the range that this call covers. It is null if the call covers all remaining IDs, down to p_from.
-- live, history: the IDs to check in task_live and task_history respectively. Each array includes every possible match in the covered
-- range, and may also include lower IDs. If an array is null, the caller must check all of that table's tasks in the range. A range scan
-- reads those more cheaply than one lookup per ID.
create or replace function pgqueue._search_step(
	p_namespace text, p_from uuid, p_before uuid, p_attempted boolean, p_successful boolean, p_candidates uuid[],
	p_live_candidates uuid[] default null, out live uuid[], out history uuid[], out next_id uuid)
returns record
language plpgsql
stable
as $$
declare
	v_step constant integer := {{ template "search step" }};
	v_attempted uuid[];
	v_history_end uuid;
begin
	if p_live_candidates is not null then
		live := array(select c.id from unnest(p_live_candidates) c (id) where c.id >= p_from and c.id < p_before limit v_step);
		next_id := live[v_step];
	else
		select t.id into next_id
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.id >= p_from and t.id < p_before
		order by t.id desc offset v_step - 1 limit 1;
	end if;
	if p_attempted and next_id is not null then
		-- Every matching task in task_live also has a row in the attempt table, so either table can supply the IDs. Use the table whose
		-- next v_step IDs reach further down. The attempt table has no rows for tasks that have never run, so it lets the search skip a
		-- backlog of such tasks.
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
