{{- /* A receipt's fields after task_id, for an enqueue that reuses the holder of its active key. The argument is the holder's alias. */ -}}
{{- define "reuse of holder" -}}
'REUSED', 'ACTIVE', false, {{ . }}.queue, {{ . }}.status, {{ . }}.priority, {{ . }}.run_after, {{ . }}.attempt, {{ . }}.created_at,
		null, null, null, null, null
{{- end -}}

{{- /* The time at which a pending task's hold on its active key expires, or null. A cancelled task will not be retried, so it must take
no more requests: its hold has expired, whatever the clock says. The argument is the task's alias. */ -}}
{{- define "key expiry" -}}
case when {{ . }}.cancel_requested_at is null then {{ . }}.expires_at else '-infinity' end
{{- end -}}

-- Looks up an active key by its hash p_key. Returns the task that the key's row in unique_lock points to, whether or not that task is
-- pending, and the receipt for an enqueue that reuses the task. Returns no row if unique_lock has none for the key.
-- The column pending is true for a READY or RUNNING task even if it has expired or was cancelled, so callers must check key_expiry.
create or replace function pgqueue._holder(p_namespace text, p_key uuid)
returns table (task_id uuid, pending boolean, receipt pgqueue.receipt, key_expiry timestamptz)
language sql
stable
parallel safe
as $$
select l.task_id, (t.status in ('READY', 'RUNNING')) is true,
	row(1, l.task_id, {{ template "reuse of holder" "t" }})::pgqueue.receipt,
	t.key_expiry
from (
	select u.task_id from pgqueue.unique_lock u where u.namespace = p_namespace and u.key between p_key and p_key
	order by u.key desc limit 1
) l
-- LIMIT 1 keeps the planner from flattening this subquery into a join, which could scan all of task_live if the table has no statistics
-- yet.
left join lateral (
	select h.queue, h.status, h.priority, h.run_after, h.attempt, h.created_at, {{ template "key expiry" "h" }} as key_expiry
	from pgqueue.task_live h where h.namespace = p_namespace and h.id = l.task_id limit 1
) t on true
$$;
