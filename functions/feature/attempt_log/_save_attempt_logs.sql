-- Stores the logs of failed attempts, whose tasks the caller has locked. The arguments are those of _on_attempted.
create or replace function pgqueue._save_attempt_logs(
	p_namespace text, p_task_ids uuid[], p_lease_numbers integer[], p_statuses pgqueue.task_status[], p_logs jsonb[])
returns void
language plpgsql
volatile
as $$
declare
	v_problem text := (select min(pgqueue._size_error('log', l.log)) from unnest(p_logs) l (log));
begin
	if cardinality(p_logs) <> cardinality(p_task_ids) then
		v_problem := format('the arrays must have one length: task_ids has %s elements, logs %s', cardinality(p_task_ids),
			cardinality(p_logs));
	end if;
	if v_problem is not null then
		raise exception using errcode = '22023', message = v_problem;
	end if;
	insert into pgqueue.attempt_log (namespace, task_id, lease_number, log)
	select p_namespace, i.id, i.number, i.log
	from unnest(p_task_ids, p_lease_numbers, p_statuses, p_logs) i (id, number, status, log)
	where i.status is not null and i.log is not null and pgqueue._require_primary_key('pgqueue.attempt_log')
	on conflict do nothing;
end
$$;
