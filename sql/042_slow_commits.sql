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
alter type pgqueue._ended_task add attribute lease_id uuid;
comment on column pgqueue._ended_task.lease_id is 'The lease under which the task has run, if any; see _wake_past_front.';

{{ .functions }}
