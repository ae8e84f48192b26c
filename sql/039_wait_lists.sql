-- Records since when a resource key has been below its limit, and gives the internal types of resource keys standard names.
alter table pgqueue.resource_key add column below_limit_since timestamptz, add column recent_starts float8, add column usable_slots integer;
alter table pgqueue.resource_state add column below_limit_since timestamptz, add column recent_starts float8, add column usable_slots integer;
comment on column pgqueue.resource_key.below_limit_since is
'The time of the first claim in an unbroken series that left free capacity although the key had wait lists. Null if the last claim did not.';
comment on column pgqueue.resource_key.recent_starts is 'While below_limit_since is set: about how many tasks have started in 2 seconds.';
comment on column pgqueue.resource_key.usable_slots is 'How many tasks the limits let run together at the last claim.';
comment on column pgqueue.resource_key.lines is 'The key''s wait lists, or null if no claim has recorded them.';
comment on table pgqueue.resource_stall is
'The wait lists that tasks have joined while a stalled transaction had their resource key locked. The next claim that locks the key moves them into its state.';

-- Tables store this type, so its attributes must stay the same for logical replication from an older schema. So must the columns "lines".
alter type pgqueue._line rename to _wait_list;
alter type pgqueue._wait_list rename attribute scout to proxy;
comment on column pgqueue._wait_list.due is 'With id, a lower bound of the list''s tasks. Scans start there, past the dead entries.';
comment on column pgqueue._wait_list.other_key is 'Another key that has blocked a task of this list.';
comment on column pgqueue._wait_list.other_due is 'With other_id, a lower bound of the list''s tasks that do not have other_key.';

alter type pgqueue._asking rename to _slot_request;

alter type pgqueue._contender rename to _candidate;
alter type pgqueue._candidate rename attribute line_key to wait_key;
alter type pgqueue._candidate rename attribute awake to claimable;
comment on column pgqueue._candidate.wait_key is 'The key in whose wait list it is, if any.';
comment on column pgqueue._candidate.claimable is 'False if it is blocked. A claimable task that has a wait_key has been woken.';
comment on column pgqueue._candidate.picked is 'Whether the current claim has locked it. Otherwise it competes only for wait_key.';
alter type pgqueue._claimed rename attribute contenders to candidates;

alter type pgqueue._claiming rename attribute gate to peer_lock;
comment on column pgqueue._claiming.peer_lock is 'The advisory lock that makes the polls of its peers wait, or null; see _await_peer_lock.';
comment on column pgqueue._claiming.queued is 'If a peer held that lock: whether it waited, instead of leaving the tasks to a peer that did.';

drop type pgqueue._room cascade;
create type pgqueue._key_capacity as (
	key text,
	requesters uuid[],
	free integer,
	capacity integer,
	rate integer,
	per interval,
	closed_until timestamptz,
	opens_at timestamptz,
	row_id tid,
	writes bigint,
	fence bigint,
	holders uuid[],
	ended uuid[],
	wait_lists pgqueue._wait_list[],
	stalls uuid[],
	below_limit_since timestamptz,
	recent_starts float8,
	first_id uuid,
	first_priority integer,
	first_due timestamptz,
	first_cost integer,
	budget bigint,
	grows_at timestamptz
);
comment on type pgqueue._key_capacity is 'The limits and state of a resource key, as _read_capacities returns them.';
comment on column pgqueue._key_capacity.requesters is 'The tasks that request a slot. Once a claim has decided, only those that start.';
comment on column pgqueue._key_capacity.free is 'How many tasks may start in addition to the holders, if each costs 1.';
comment on column pgqueue._key_capacity.opens_at is
'When a closure ends, or when enough of the rate is left again for one task or for the reservation. Null if neither is in the way.';
comment on column pgqueue._key_capacity.row_id is 'The row that stores the state: in resource_state if writes is 8 or more, or else in resource_key.';
comment on column pgqueue._key_capacity.holders is 'The RUNNING tasks that hold the key.';
comment on column pgqueue._key_capacity.ended is 'The recorded holders that no longer hold it.';
comment on column pgqueue._key_capacity.stalls is 'The IDs of its rows in resource_stall, whose lists wait_lists includes.';
comment on column pgqueue._key_capacity.first_id is
'The task for which a slot is reserved (see _reserve_slots). The next three fields are its priority, due time and cost.';
comment on column pgqueue._key_capacity.budget is 'What is left of the rate. Reported usage or a lowered rate can make it negative.';
comment on column pgqueue._key_capacity.grows_at is 'When the oldest start leaves the rate''s period, or when one made now would.';

comment on type pgqueue._ended_task is
'What a task releases: its active key when it ends, and its slots of resource keys when it stops running; see _to_release. grouped: it has ended, and groups may wait for it.';
comment on column pgqueue._request.lease is 'The minimum time that a worker keeps the task without a heartbeat.';
comment on column pgqueue._request.on_duplicate is 'The argument of enqueue. _resolve replaces null and BY_PAYLOAD with the type''s setting, which leaves LATEST, REUSE or null (also reuse).';
comment on column pgqueue._request.delay_at_most is 'With LATEST: how long after its creation a waiting task may be postponed to.';
comment on column pgqueue._request.fingerprint is 'Set by _resolve: the hash that tells whether two requests with one window key are the same; see _fingerprint.';
comment on column pgqueue._request.policy_hash is 'Set by _resolve: the hash of max_attempts and policy, from which a receipt gets policy_drift; see _policy_hash.';
comment on column pgqueue._request.batch_time is 'The time that a batch uses in place of the clock for the due time and expiry of its tasks; null outside a batch.';
comment on column pgqueue._request.window_key_only is 'True: an open window returns its task even if the fingerprint differs or another task holds the active key.';

comment on column pgqueue._claiming.now is 'The time of the claim: read when it starts, and again after it has waited for its peer lock.';
comment on column pgqueue._claiming.prefetch is 'How many of max_tasks are beyond the worker''s free slots. In a batch with prefetch_bytes, all but the first task.';
comment on column pgqueue._claiming.task_names is 'The task types to claim, or null for all, and the lease''s capabilities; see lease.claim_filter.';
comment on column pgqueue._claiming.batch_names is 'lease.batch_names: the task types that the worker runs with a batch handler.';
comment on column pgqueue._claiming.suspects is 'lease.suspects when the claim started: the tasks with a crash_limit that may still be running under the lease.';
comment on column pgqueue._claiming.suspect_floor is 'The claim skips tasks whose crash_limit is at most this number; null skips none. See _suspect_floor.';
comment on column pgqueue._claiming.screened is 'Whether the namespace has a rule, such as a pause, against which _on_claimed must check every task.';
comment on column pgqueue._claiming.peer_key is 'The peers among which the worker takes turns: lease.peer_key, unless this poll has computed another.';
comment on column pgqueue._claiming.poll_state is 'lease.poll_state before this call; null before the first poll. Set to unsettled to make _update_waiters check every queue.';
comment on column pgqueue._claiming.wait_for is 'lease.wait_for before this call: the argument of the previous poll.';

comment on column pgqueue._claimed.tasks is 'The picked tasks in claim order, including the deferred ones; null if there are none.';
comment on column pgqueue._claimed.suspects is 'True if any of the tasks has a crash_limit, because it was running when its worker crashed.';
comment on column pgqueue._claimed.deferred is 'The rows in task_live of the tasks that are locked but not started, because a feature decides their start; see _on_deferred.';
comment on column pgqueue._claimed.candidates is 'The deferred tasks that have resource keys, in the form that _admit takes.';
comment on column pgqueue._claimed.next_due is 'When the queue''s first delayed task is due: null if there is none, and -infinity if that is not known. Meaningless if the round reached its limit.';

comment on column pgqueue._waiter.peer_key is 'The lease.peer_key of the workers that share this turn.';
comment on column pgqueue._waiter.lease_id is 'The lease that has the turn. In a variable, null means that the turn is vacant; such a waiter is not stored.';

{{ .functions }}
