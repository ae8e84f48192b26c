-- Works through step_check: resumes tasks whose snooze missed a signal, and deletes the steps and signals that a deletion missed. Running and locked tasks
-- are left for later. woken: the queues to notify; null if it found no READY task. unfinished: more work is ready.
create or replace function pgqueue._sweep_steps(p_namespace text, p_now timestamptz, out woken text[], out unfinished boolean)
returns record
language plpgsql
volatile
as $$
declare
	v_checks tid[];
	v_ready uuid[];
	v_deleted uuid[];
	v_id uuid;
begin
	select array_agg(k.place), array_agg(distinct k.task_id) filter (where k.status = 'READY'), array_agg(distinct k.task_id) filter (where k.status is null), count(*) = 500
	into v_checks, v_ready, v_deleted, unfinished
	from (
		select c.ctid as place, c.task_id, t.status
		from pgqueue.step_check c
		left join lateral (
			select o.status from pgqueue.task o where o.namespace = p_namespace and o.id = c.task_id and o.status <> 'RUNNING' limit 1 for no key update skip locked
		) t on true
		where c.namespace = p_namespace
			and (t.status is not null or (select true from pgqueue.task o where o.namespace = p_namespace and o.id = c.task_id limit 1) is null)
		limit 500
	) k;
	if v_checks is null then
		return;
	end if;
	foreach v_id in array coalesce(v_ready, '{}') loop
		-- A new row version keeps transactions whose snapshot lacks the signal from claiming the task. Its generation tells _complete_away to look for signals.
		update pgqueue.task_live t set generation = coalesce(t.generation, t.id) where t.namespace = p_namespace and t.id = v_id;
		woken := woken || array(select q from pgqueue._resume(p_namespace, v_id, p_now) q);
	end loop;
	perform pgqueue._delete_steps(p_namespace, v_deleted);
	delete from pgqueue.step_check c where c.namespace = p_namespace and c.ctid = any (v_checks);
end
$$;
