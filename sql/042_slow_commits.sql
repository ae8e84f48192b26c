-- Workers poll while notifications would slow down commits.
create type pgqueue._pace as (
	peer_key bigint,
	patience interval,
	noted_at timestamptz,
	pause interval
);
comment on type pgqueue._pace is 'Whether the workers with one peer_key poll instead of being notified; see _update_pace.';
comment on column pgqueue._pace.patience is 'How long after noted_at they poll. It grows while the server''s notification lock is busy.';
comment on column pgqueue._pace.noted_at is 'When one of them last recorded a task or a notification.';
comment on column pgqueue._pace.pause is 'The time between two polls of their waiter.';
alter table pgqueue.queue add column paces pgqueue._pace[];
comment on column pgqueue.queue.paces is 'The paces of the workers whose first queue, in byte order, is this one.';

create type pgqueue._paced_turn as (
	waiter pgqueue._waiter,
	state text,
	gap boolean,
	missing uuid,
	notify text[],
	next_poll interval
);
comment on type pgqueue._paced_turn is 'The result of _pass_paced_turn. gap and missing are as in _update_watch, the last two as in _update_waiters.';
comment on column pgqueue._paced_turn.waiter is 'The waiter of the first queue after the call.';
comment on column pgqueue._paced_turn.state is 'The worker''s new lease.poll_state.';

comment on column pgqueue._waiter.polling is 'Whether it polls frequently, so that neither it nor its peers need notifications.';
comment on column pgqueue._waiter.since is
'When it became the waiter. Null if it has found no idle peer. If it is notified, the next poll of a peer sets it again.';
comment on column pgqueue._waiter.within is
'It is woken for tasks that are due within this time. Its polls find later ones. For a polling waiter, 0 if it chose to poll.';
comment on column pgqueue.lease.poll_state is
'After the last poll: waiting, polling, standby, busy, away or unsettled; see functions/core/poll/README.md.';
comment on column pgqueue.deferred_notification.transaction_id is 'A random number.';

comment on schema pgqueue is
'Task queue. Producers start with enqueue and enqueue_unique, and workers with open_lease, claim, complete and fail. Only the functions write its tables.
Administrators start with diagnose, queue_stats and the view task_view. Workers do the maintenance. Without one, reap_lost requeues a dead worker''s tasks, release_stale deletes leftover keys, and the procedure maintain_all does everything.
Each function is documented: select obj_description(''pgqueue.enqueue''::regproc). Names that start with _ are internal; psql lists the others with \df pgqueue.[a-z]*';

-- Repairs and template changes.
alter type pgqueue._origin add attribute discarded_at timestamptz;

comment on column pgqueue.receipt.error_detail is
'Machine-readable details, as an object whose fields depend on error_code. For an accepted request it is null, or has the field warning.';

-- An outcome passes a slot on to a task that its worker can run.
alter type pgqueue._ended_task add attribute lease_id uuid, add attribute run_after timestamptz;
comment on column pgqueue._ended_task.lease_id is 'The lease under which the task has run, if any; see _wake.';
comment on column pgqueue._ended_task.run_after is 'The task''s due time.';

-- A task that has been woken keeps its reason, but is not blocked.
create or replace view pgqueue.metrics as
select coalesce(t.namespace, q.namespace) as namespace, coalesce(t.queue, q.name) as queue,
	coalesce(t.ready, 0)::bigint as ready_tasks, coalesce(t.kept_back, 0)::bigint as kept_back_tasks,
	coalesce(t.scheduled, 0)::bigint as scheduled_tasks, coalesce(t.running, 0)::bigint as running_tasks,
	coalesce(t.successful, 0)::bigint as successful_tasks, coalesce(t.failed, 0)::bigint as failed_tasks, coalesce(t.lost, 0)::bigint as lost_tasks,
	coalesce(t.discarded, 0)::bigint as discarded_tasks,
	coalesce(t.settled_last_minute, 0)::bigint as settled_last_minute, coalesce(t.failed_last_minute, 0)::bigint as failed_last_minute,
	greatest(extract(epoch from statement_timestamp() - t.due), 0)::float8 as oldest_ready_seconds,
	(q.paused_at is not null)::integer as paused,
	coalesce(l.live, 0) as workers, coalesce(l.expired, 0) as expired_leases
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
		min(k.due) as due
	from (
		select o.namespace, o.queue, o.status, count(*) as tasks,
			count(*) filter (where o.finished_at > statement_timestamp() - interval '1 minute' and o.counted is not true) as recent,
			count(*) filter (where o.run_after > statement_timestamp()) as future,
			count(*) filter (where o.run_after <= statement_timestamp() and o.waits_for like 'key %' and not o.claimable) as kept_back,
			min(o.run_after) filter (where o.claimable) as due
		from pgqueue.task_live o
		where o.namespace >= '' -- always true, but allows an index scan, which is faster if the table is mostly free space
		group by o.namespace, o.queue, o.status
		union all
		select a.namespace, a.queue, a.status, a.tasks, 0, 0, 0, null as due from pgqueue._archived a
		union all
		select e.namespace, e.queue, e.status, 0, 1, 0, 0, null as due from pgqueue._logged e where e.finished_at > statement_timestamp() - interval '1 minute'
		union all
		select n.namespace, s.queue, v.status, 0, v.recent, 0, 0, null as due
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

comment on column pgqueue.chore.position is 'The state of the row, in a format that functions/base/job/README.md describes.';

{{ .functions }}
