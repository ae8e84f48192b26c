-- Runs one bounded step of all maintenance for waiting tasks. The progress is saved in the table chore, in the row of the job 'wake'. If
-- that job is not due by p_due_by or cannot be locked (see _lock_job), the function does nothing and all outputs are null.
-- pause: the time until the next step is due. woken: the queues to notify.
-- unfinished: true if more work is ready for expiry, groups, signals, sequences, or paused task types and fairness keys.
-- more_keys: true if the step reached its limit of 1000 resource keys with waiting tasks, so more such keys may remain.
--
-- Searching the indexes for waiting tasks is slow while an old snapshot prevents vacuuming, because the search reads every dead index
-- entry. So when _defer_cleanup has detected such a snapshot, a step searches only if a second job, 'search', is due. That job is scheduled
-- so that searching steps take 1% of the elapsed time. The steps in between do only work that needs no search. For example, they process
-- group_check and step_check, and revisit the resource keys that the last search saved in the row of 'search'.
create or replace function pgqueue._wake_step(
	p_namespace text, p_due_by timestamptz, out pause interval, out woken text[], out unfinished boolean, out more_keys boolean)
returns record
language plpgsql
volatile
as $$
declare
	v_now timestamptz := pgqueue._now();
	v_chore pgqueue.chore := pgqueue._lock_job(p_namespace, 'wake', p_due_by, '2 seconds');
	v_substitute boolean := v_chore.name <> 'wake';
	v_search pgqueue.chore;
	v_searching boolean := true;
	v_expired record;
	v_followers_freed boolean;
	v_groups record;
	v_steps record;
	v_sequences record;
	v_pauses record;
	v_keys text[];
	v_freed record;
begin
	if v_chore.name is null then
		return;
	end if;
	if p_due_by < 'infinity' and not v_substitute and pgqueue._cleanup_deferred(p_namespace) then
		v_search := pgqueue._lock_job(p_namespace, 'search', v_now);
		v_searching := v_search.name is not null;
	end if;
	v_expired := pgqueue._discard_expired(p_namespace, v_now,
		case when v_chore.expiry_id is not null or not v_searching then v_chore.expiry_time end, v_chore.expiry_id);
	if v_searching then
		select f.freed, f.woken into v_followers_freed, woken from pgqueue._end_superseded(p_namespace, v_now) f;
	end if;
	v_groups := pgqueue._sweep_groups(p_namespace, v_chore.group_position, v_substitute, v_searching);
	v_steps := pgqueue._sweep_steps(p_namespace, v_now, v_substitute);
	woken := woken || v_expired.woken || v_groups.woken || v_steps.woken;
	unfinished := v_expired.last_id is not null or v_groups.unfinished or v_steps.unfinished;
	-- Sequences come after the calls above, because those can end a task whose successor in a sequence must then be unblocked.
	v_sequences := pgqueue._sweep_sequences(p_namespace, pgqueue._now(), v_searching);
	woken := woken || v_sequences.woken;
	unfinished := unfinished or v_sequences.unfinished;
	-- Process pauses before waking the tasks that wait for resource keys, so that a key's free capacity does not go to paused tasks.
	v_pauses := pgqueue._sweep_pauses(p_namespace, v_chore, v_now, v_searching);
	v_chore := v_pauses.chore;
	woken := woken || v_pauses.woken;
	unfinished := unfinished or v_pauses.unfinished;
	if v_searching then
		v_keys := array(select k from pgqueue._waiting_keys(p_namespace, v_chore.position, 1000) k);
		v_chore.position := v_keys[1000];
	else
		select c.position::text[] into v_keys from pgqueue.chore c where c.namespace = p_namespace and c.name = 'search';
	end if;
	v_freed := pgqueue._run_batch(p_namespace, case when v_searching then 'wake' else 'wake from floors' end, v_keys, v_now);
	woken := woken || v_freed.woken;
	more_keys := v_chore.position is not null;
	if v_search.name is not null then
		v_search.due_at := v_now + 100 * (pgqueue._now() - v_now);
		v_search.position := v_keys::text;
		update pgqueue.chore c set due_at = v_search.due_at, position = v_search.position
		where c.namespace = p_namespace and c.name = 'search';
	end if;
	-- Choose the time until the next run of this job, which is normally one second. The time is shorter in three cases:
	-- - More work is ready (unfinished), or more resource keys with waiting tasks may remain (more_keys).
	-- - A resource key that is blocked by its rate limit or by close_scope becomes available in less than a second (opens_at).
	-- - This run found a task to unblock: a LATEST follower, a suspended task, the next task of a sequence or a task that waits for a
	--   resource key. Normally the transaction that ends the wait unblocks the task, but it can miss a task that, for example, is being
	--   enqueued concurrently. If a task has just been missed, another is likely to be missed soon.
	pause := least(v_freed.opens_at - v_now, case when unfinished then interval '0'
		when v_followers_freed or v_steps.woken is not null then interval '0.1 seconds'
		when v_sequences.woken is not null then interval '0.1 seconds'
		when more_keys then interval '0.5 seconds' when v_freed.more then interval '0.1 seconds' else interval '1 second' end);
	v_chore.due_at := v_now + pause;
	update pgqueue.chore c
	set position = v_chore.position, group_position = v_groups.last_member, due_at = v_chore.due_at,
		expiry_time = v_expired.last_time, expiry_id = v_expired.last_id,
		pause_position = v_chore.pause_position, pause_hash = v_chore.pause_hash, pause_rescan_at = v_chore.pause_rescan_at
	where c.namespace = p_namespace and c.name = v_chore.name;
end
$$;
