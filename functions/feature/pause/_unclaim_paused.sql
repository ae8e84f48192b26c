-- Of the tasks just claimed (p_tasks), unclaims those whose type or fairness key is paused, and blocks them until the pause ends. It then
-- wakes other tasks that wait for the unclaimed tasks' resource keys.
-- tasks: the tasks that stay claimed. woken: the queues of the woken tasks, which the caller must notify.
create or replace function pgqueue._unclaim_paused(
	p_namespace text, p_tasks pgqueue.claimed_task[], out tasks pgqueue.claimed_task[], out woken text[])
returns record
language plpgsql
volatile
as $$
declare
	v_ids uuid[];
	v_reasons text[];
	v_keys text[];
begin
	select array_agg(c.id), array_agg(t.reason) into v_ids, v_reasons
	from unnest(p_tasks) c
	cross join lateral (
		select {{ template "pause of" "o" }} as reason from pgqueue.task_live o where o.namespace = p_namespace and o.id = c.id limit 1
	) t
	where t.reason is not null;
	if v_ids is null then
		tasks := p_tasks;
		return;
	end if;
	perform pgqueue._unclaim(p_namespace, v_ids, v_reasons);
	tasks := array(select t from unnest(p_tasks) t where t.id not in (select i from unnest(v_ids) i));
	-- A paused task may have been woken to take a free slot of its resource key. It will not use the slot, so wake the next waiting task.
	v_keys := array(select distinct k from unnest(p_tasks) t cross join lateral unnest(t.resource_keys) k where t.id = any (v_ids));
	if v_keys <> '{}' then
		woken := pgqueue._wake_fitting(p_namespace, v_keys, {{ template "lookahead" "cardinality(v_ids)" }}, pgqueue._now());
	end if;
end
$$;
