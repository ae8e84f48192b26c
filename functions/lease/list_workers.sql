create or replace function pgqueue.list_workers(
	namespace text default null)
returns setof pgqueue.worker_session
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set jit = off
as $$
declare
	v_namespace text := pgqueue._authorized('list_workers', list_workers.namespace);
	v_now timestamptz := pgqueue._now();
begin
	return query
	select l.id, l.worker::text, l.opened_at, l.renewed_at, coalesce(l.expires_at, l.lost_at), (l.expires_at > v_now) is not true, coalesce(r.running, 0),
		l.queues, l.task_names, l.details, r.longest, l.lost_at
	from pgqueue.lease l
	left join (
		select t.lease_id, count(*) as running, to_jsonb((array_agg(jsonb_build_object('id', t.id, 'name', t.name, 'started_at', t.started_at) order by t.started_at))[:5]) as longest
		from pgqueue.task_live t
		where t.namespace = v_namespace and t.lease_id is not null and t.status = 'RUNNING'
		group by t.lease_id
	) r on r.lease_id = l.id
	where l.namespace = v_namespace and (l.expires_at is not null or l.lost_at > v_now - interval '1 day')
	order by l.worker, l.opened_at;
end
$$;
comment on function pgqueue.list_workers is
'Lists a namespace''s open worker sessions with their queues and running tasks, and sessions lost in the last day. namespace: default ''default''.';
