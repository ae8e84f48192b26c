-- Makes archived FAILED or LOST tasks DISCARDED, with the same result as _reopen, _end_tasks and _archive. It leaves the rows in
-- task_history, because moving a row copies its payload. The caller has locked the rows p_ctids, and must pass the result to _on_ended.
-- The tasks must have no reasons to wait.
create or replace function pgqueue._discard_archived(p_namespace text, p_ctids tid[])
returns pgqueue._ended_task[]
language plpgsql
volatile
strict
as $$
declare
	v_tallies pgqueue._tally[];
	v_keyed pgqueue._keyed_task[];
	v_ended pgqueue._ended_task[];
begin
	select array_agg(pgqueue._new_tally(g.queue, g.name, k.status, k.kept, true, null, null, null, null)) into v_tallies
	from (
		select t.queue, t.name, t.status, count(*)::integer as tasks from pgqueue.task_history t
		where t.namespace = p_namespace and t.ctid = any (p_ctids)
		group by t.queue, t.name, t.status
	) g
	cross join lateral (values (g.status, -g.tasks), ('DISCARDED', g.tasks)) k (status, kept);
	with written as (
		update pgqueue.task_history t
		set status = 'DISCARDED', superseded_by = null, expired = null, crash_limit = null, kept_for = null
		where t.namespace = p_namespace and t.ctid = any (p_ctids)
		returning {{ template "to release" "t.status, t.lease_id" }} as ended,
			case when t.lock_key is not null then {{ template "keyed task" "t" }} end as keyed
	)
	select array_agg(w.ended) filter (where w.ended is not null), array_agg(w.keyed) filter (where w.keyed is not null)
	into v_ended, v_keyed
	from written w;
	perform pgqueue._log_tallies(p_namespace, v_tallies), pgqueue._record_failed_keys(p_namespace, v_keyed);
	return v_ended;
end
$$;
