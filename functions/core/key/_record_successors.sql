{{- /* A query that finds a row if the key of the task given as the argument is in failed_key, and its work is not done. Few keys are, so
callers pass only those on. */ -}}
{{- define "open failed key" -}}
select true as found from pgqueue.failed_key o
		where o.namespace = p_namespace and o.key between {{ . }}.lock_key and {{ . }}.lock_key and not o.done
{{- end -}}

-- Notes deleted tasks in the rows of failed_key that are older requests of their keys. p_done: whether the tasks had succeeded.
--
-- A locked row is skipped: another transaction is deleting it, or is noting a newer task in it too.
create or replace function pgqueue._record_successors(p_namespace text, p_tasks pgqueue._keyed_task[], p_done boolean)
returns void
language plpgsql
volatile
strict
{{ template "indexed profile" }}
as $$
begin
	with older as materialized (
		select f.row_id, n.task_id
		from (select distinct on (t.key) t.* from unnest(p_tasks) t order by t.key, t.requested_at desc, t.task_id desc) n
		cross join lateral (
			select o.ctid as row_id from pgqueue.failed_key o
			where o.namespace = p_namespace and o.key between n.key and n.key and not o.done and o.requested_at <= n.requested_at
				and (o.requested_at < n.requested_at or o.task_id < n.task_id) and (p_done or o.newer_id is null)
				and pgqueue._lockable(o.xmin, o.xmax, o.tableoid, o.ctid)
			order by o.key
			for no key update skip locked
		) f
	)
	update pgqueue.failed_key f set newer_id = o.task_id, done = p_done
	from older o
	where f.namespace = p_namespace and f.ctid = o.row_id;
end
$$;
