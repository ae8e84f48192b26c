{{- /* Whether the task o has no sequence and waits for no task. It is also false for a task that was woken in the wait list of a resource
key, because ending that would wake the next one. */ -}}
{{- define "stands alone" -}}
o.sequence_key is null and (o.waits_for is null or o.claimable is false and pgqueue._checked_by_claims(o.waits_for))
{{- end -}}

-- Locks those of the tasks that have one of p_statuses, stand alone and match the search of require_match. It skips locked tasks. The
-- caller must leave out the tasks that others wait for.
-- ids: the tasks, in order. live_ids: those in task_live. finished_ids: those in task_live that are not READY.
-- ready_ctids, archived_ctids: the rows of the READY tasks in task_live, and of the archived ones in task_history.
-- Each array is null if it would be empty.
create or replace function pgqueue._lock_unrelated(
	p_namespace text, p_task_ids uuid[], p_statuses pgqueue.task_status[],
	out ids uuid[], out live_ids uuid[], out finished_ids uuid[], out ready_ctids tid[], out archived_ctids tid[])
returns record
language plpgsql
volatile
as $$
declare
	v_unmatched uuid[];
begin
	loop
		select array_agg(i.id order by i.id), array_agg(i.id order by i.id) filter (where not t.archived),
			array_agg(i.id) filter (where not t.archived and t.status <> 'READY'),
			array_agg(t.row_id) filter (where t.status = 'READY'), array_agg(t.row_id) filter (where t.archived)
		into ids, live_ids, finished_ids, ready_ctids, archived_ctids
		from unnest(p_task_ids) i (id)
		cross join lateral (
			select o.ctid as row_id, o.status, o.claimable is null as archived
			from pgqueue.task o
			where o.namespace = p_namespace and o.id = i.id and (o.status = any (p_statuses) and {{ template "stands alone" }}) is true
				and pgqueue._lockable(o.xmin, o.xmax, o.tableoid, o.ctid)
			limit 1
			for no key update skip locked
		) t;
		v_unmatched := pgqueue._unmatched_tasks(p_namespace, ids);
		exit when v_unmatched is null;
		p_task_ids := array(select unnest(ids) except select unnest(v_unmatched));
	end loop;
end
$$;
