create or replace function pgqueue.list_workers(
	namespace text default null)
returns setof pgqueue.worker_session
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "indexed profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('list_workers', list_workers.namespace);
	v_now timestamptz := pgqueue._now();
begin
	return query
	with listed as (
		select l.id, l.worker, l.opened_at, l.renewed_at, l.expires_at, l.lost_at, l.queues, l.task_names, l.details,
			coalesce(l.details ->> 'pgqueue_instance', l.id::text) as instance
		from pgqueue.lease l
		where l.namespace = v_namespace and (l.expires_at is not null or l.lost_at > v_now - interval '1 day')
	), newest as (
		select distinct on (l.worker, l.instance) l.*, min(l.opened_at) over (partition by l.worker, l.instance) as first_opened_at
		from listed l
		order by l.worker, l.instance, l.expires_at is null, l.opened_at desc, l.id desc
	)
	select n.id, n.worker::text, n.first_opened_at, n.renewed_at, coalesce(n.expires_at, n.lost_at), (n.expires_at > v_now) is not true,
		coalesce(r.running, 0), n.queues, n.task_names, n.details, r.longest, n.lost_at
	from newest n
	left join (
		select l.worker, l.instance, count(*) as running,
			to_jsonb((array_agg(jsonb_build_object('id', t.id, 'name', t.name, 'started_at', t.started_at) order by t.started_at,
				t.id))[:5]) as longest
		from listed l
		cross join lateral (
			select o.id, o.name, o.started_at
			from pgqueue.task_live o
			where o.namespace = v_namespace and o.lease_id between l.id and l.id and o.status = 'RUNNING'
			order by o.lease_id
			offset 0
		) t
		group by l.worker, l.instance
	) r on r.worker = n.worker and r.instance = n.instance
	order by n.worker, n.first_opened_at, n.id;
end
$$;
comment on function pgqueue.list_workers is
'Lists a namespace''s open leases with their queues and running tasks, and leases lost in the last day. Leases with the same worker and "pgqueue_instance" (see open_lease) are one row, which shows the newest lease and the tasks of all. namespace: default ''default''.';
