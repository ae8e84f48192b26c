-- The next tasks that a search must check, in each partition: every possible match with an ID from next_id up to p_before. next_id is null if that
-- covers everything from p_from. A step is short because each of its tasks may be a disk read.
--
-- p_attempted: only tasks with a recorded attempt can match. p_successful: SUCCESSFUL tasks can match. p_candidates: see _history_candidates.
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
begin
	live := array(
		select t.id from pgqueue.task_live t where t.namespace = p_namespace and t.id >= p_from and t.id < p_before order by t.id desc limit v_step);
	if p_attempted and cardinality(live) = v_step then
		-- Either list has all matches in its range, so take the one that reaches further back. This skips a backlog that has never run.
		v_attempted := array(
			select distinct a.task_id from pgqueue.attempt a
			where a.namespace = p_namespace and a.task_id >= p_from and a.task_id < p_before
			order by a.task_id desc
			limit v_step);
		if coalesce(v_attempted[v_step] < live[v_step], true) then
			live := v_attempted;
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
		history := array(
			select t.id from pgqueue.task_history t where t.namespace = p_namespace and t.id >= p_from and t.id < p_before order by t.id desc limit v_step);
	end if;
	next_id := greatest(live[v_step], history[v_step]);
	if next_id is not null then
		live := array(select i from unnest(live) i where i >= next_id);
		history := array(select i from unnest(history) i where i >= next_id);
	end if;
end
$$;
