-- One pass over the pending tasks for a scrape.
create view pgqueue.metrics_with_types as
select coalesce(t.namespace, q.namespace) as namespace, coalesce(t.queue, q.name) as queue,
	coalesce(t.ready, 0)::bigint as ready_tasks, coalesce(t.kept_back, 0)::bigint as kept_back_tasks,
	coalesce(t.scheduled, 0)::bigint as scheduled_tasks, coalesce(t.running, 0)::bigint as running_tasks,
	coalesce(t.successful, 0)::bigint as successful_tasks, coalesce(t.failed, 0)::bigint as failed_tasks, coalesce(t.lost, 0)::bigint as lost_tasks,
	coalesce(t.discarded, 0)::bigint as discarded_tasks,
	coalesce(t.settled_last_minute, 0)::bigint as settled_last_minute, coalesce(t.failed_last_minute, 0)::bigint as failed_last_minute,
	greatest(extract(epoch from statement_timestamp() - t.due), 0)::float8 as oldest_ready_seconds,
	(q.paused_at is not null)::integer as paused,
	coalesce(l.live, 0) as workers, coalesce(l.expired, 0) as expired_leases, coalesce(t.names, '{}') as task_names
from (
	select k.namespace, k.queue,
		sum(k.tasks - k.future) filter (where k.status = 'READY') as ready,
		sum(k.kept_back) filter (where k.status = 'READY') as kept_back,
		sum(k.future) filter (where k.status = 'READY') as scheduled,
		sum(k.tasks) filter (where k.status = 'RUNNING') as running,
		sum(k.tasks) filter (where k.status = 'SUCCESSFUL') as successful,
		sum(k.tasks) filter (where k.status = 'FAILED') as failed,
		sum(k.tasks) filter (where k.status = 'LOST') as lost,
		sum(k.tasks) filter (where k.status = 'DISCARDED') as discarded,
		sum(k.recent) as settled_last_minute,
		sum(k.recent) filter (where k.status in ('FAILED', 'LOST')) as failed_last_minute,
		min(k.due) as due,
		array_agg(distinct k.name order by k.name) filter (where k.name is not null) as names
	from (
		select o.namespace, o.queue, o.status, count(*) as tasks,
			-- The cheapest condition comes first, because these are evaluated for every pending task.
			count(*) filter (where o.finished_at is not null and o.finished_at > statement_timestamp() - interval '1 minute'
				and o.counted is not true) as recent,
			count(*) filter (where o.run_after > statement_timestamp()) as future,
			count(*) filter (where not o.claimable and o.run_after <= statement_timestamp() and o.waits_for like 'key %') as kept_back,
			min(o.run_after) filter (where o.claimable) as due, o.name
		from pgqueue.task_live o
		where o.namespace >= '' -- always true, but allows an index scan, which is faster if the table is mostly free space
		group by o.namespace, o.queue, o.status, o.name
		union all
		select a.namespace, a.queue, a.status, a.tasks, 0, 0, 0, null as due, null as name from pgqueue._archived a
		union all
		select e.namespace, e.queue, e.status, 0, 1, 0, 0, null as due, null as name from pgqueue._logged e
		where e.finished_at > statement_timestamp() - interval '1 minute'
		union all
		select n.namespace, s.queue, v.status, 0, v.recent, 0, 0, null as due, null as name
		from (select c.namespace from pgqueue.task_count c group by c.namespace) n
		cross join lateral (
			select o.queue, sum(o.successful + o.discarded)::bigint as other, sum(o.failed)::bigint as failed
			from pgqueue.statistic o
			where o.namespace = n.namespace and o.seconds = 1 and o.at > statement_timestamp() - interval '60.5 seconds'
			group by o.namespace, o.queue
		) s
		cross join lateral unnest('{SUCCESSFUL,FAILED}'::pgqueue.task_status[], array[s.other, s.failed]) v (status, recent)
	) k
	group by k.namespace, k.queue
) t
full join (select * from pgqueue.queue where name <> '*') q on q.namespace = t.namespace and q.name = t.queue
left join (
	select s.namespace,
		count(distinct s.worker || ' ' || coalesce(s.details ->> 'pgqueue_instance', s.id::text))
			filter (where s.expires_at > statement_timestamp()) as live,
		count(*) filter (where s.expires_at <= statement_timestamp()) as expired
	from pgqueue.lease s
	where s.closed_at is null
	group by s.namespace
) l on l.namespace = coalesce(t.namespace, q.namespace);

comment on view pgqueue.metrics_with_types is
'The view metrics with one more column, so that an exporter reads the pending tasks only once; see list_counters.';
comment on column pgqueue.metrics_with_types.task_names is 'The types of the queue''s tasks that are pending or not yet archived.';

create or replace view pgqueue.metrics as
select m.namespace, m.queue, m.ready_tasks, m.kept_back_tasks, m.scheduled_tasks, m.running_tasks, m.successful_tasks, m.failed_tasks,
	m.lost_tasks, m.discarded_tasks, m.settled_last_minute, m.failed_last_minute, m.oldest_ready_seconds, m.paused, m.workers,
	m.expired_leases
from pgqueue.metrics_with_types m;

-- Flags of polls. The type _waiter cannot gain an attribute, because a subscriber may still receive rows from before this migration.
alter table pgqueue.queue add column paced_peers bigint[];
comment on column pgqueue.queue.paced_peers is 'The peer_key of each waiter that polls because _update_pace has told it to.';
comment on column pgqueue._waiter.within is 'Unless it polls, it is woken for tasks that are due within this time. Its polls find later ones.';
do $$
declare
	v_queue record;
	v_paced bigint[];
begin
	for v_queue in select q.namespace, q.name, q.waiters from pgqueue.queue q where q.waiters is not null loop
		select array_agg(w.peer_key) into v_paced from unnest(v_queue.waiters) w where w.polling and w.within = interval '1 second';
		if v_paced is not null then
			update pgqueue.queue q set paced_peers = v_paced where q.namespace = v_queue.namespace and q.name = v_queue.name;
		end if;
	end loop;
end
$$;

comment on column pgqueue.task_view.lease_id is 'The lease under which the task was claimed.';
comment on column pgqueue.worker_session.opened_at is 'When the lease was opened.';
comment on column pgqueue.worker_session.lost_at is 'When the lease expired, if reap_lost has closed it; null for an open lease.';
comment on column pgqueue.metrics.expired_leases is 'Expired leases in the namespace that have not been reaped; the same for all its queues.';

alter type pgqueue._paced_turn add attribute paced boolean;
comment on type pgqueue._paced_turn is
'The result of _pass_paced_turn. gap and missing are as in _update_watch, notify and next_poll as in _update_waiters.';
comment on column pgqueue._paced_turn.paced is 'Whether that waiter is paced.';

alter type pgqueue._claiming add attribute check_all boolean;
comment on column pgqueue._claiming.check_all is 'Whether _update_waiters must check every queue; see _check_every_queue.';
comment on column pgqueue._claiming.poll_state is
'lease.poll_state before this call; null before the first poll, and unknown after _check_every_queue.';

{{ .functions }}
