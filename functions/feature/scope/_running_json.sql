-- Describes running tasks as JSON, for explain_scope and list_scopes.
create or replace function pgqueue._running_json(p_namespace text, p_task_ids uuid[])
returns jsonb
language sql
stable
as $$
select coalesce(jsonb_agg(jsonb_build_object('id', t.id, 'name', t.name, 'worker', s.worker, 'started_at', t.started_at)
	order by t.started_at, t.id), '[]')
from unnest(p_task_ids) i (id)
cross join lateral (select o.* from pgqueue.task_live o where o.namespace = p_namespace and o.id = i.id limit 1) t
left join lateral (select w.worker from pgqueue.lease w where w.namespace = p_namespace and w.id = t.lease_id limit 1) s on true
$$;
