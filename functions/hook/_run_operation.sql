-- Applies one maintenance operation to a batch of items, for _run_batch. The items are ctids, unless the comment on a branch below
-- specifies otherwise.
-- p_numbers: a number for each item. Only 'advance groups' uses it and p_time_limit.
-- p_substitute: true if another session may be running the same maintenance job concurrently (see _lock_job). In that case, 'archive'
-- appends its counts to count_log instead of updating the totals, and 'advance groups' runs as a SUBSTITUTE (see _advance_groups).
--
-- Each operation sets only some of the outputs.
-- woken: the queues to notify. more: whether work remains. deleted: the IDs of deleted tasks. changed: the number of changed rows.
-- openings: when each item needs its next visit, as a JSON object.
create or replace function pgqueue._run_operation(
	p_namespace text, p_operation text, p_items text[], p_numbers integer[], p_now timestamptz, p_substitute boolean,
	p_time_limit interval,
	out woken text[], out more boolean, out deleted uuid[], out openings jsonb, out changed bigint)
returns record
language plpgsql
volatile
as $$
begin
	if p_operation = 'archive' and p_substitute then -- items: ctids of locked tasks
		perform pgqueue._log_tallies(p_namespace, pgqueue._archive(p_namespace, p_items::tid[]));
	elsif p_operation = 'archive' then
		perform pgqueue._apply_tallies(p_namespace, pgqueue._archive(p_namespace, p_items::tid[]), p_now);
	elsif p_operation = 'count' then -- items: ctids in count_log
		perform pgqueue._take_logged_counts(p_namespace, p_items::tid[], p_now);
	elsif p_operation = 'prune' then
		deleted := pgqueue._delete_archived(p_namespace, p_items::tid[]);
	elsif p_operation = 'release followers' then -- items: IDs of settled tasks that still block a follower (see _sweep_followers)
		woken := pgqueue._release_followers(p_namespace, p_items::uuid[]);
	elsif p_operation in ('supersede', 'expire') then
		-- The items are IDs of locked tasks that have expired or that a newer task supersedes (see _sweep_followers). Although this call
		-- passes the status READY, it discards the tasks: _end_tasks changes READY to DISCARDED in both cases.
		-- A task that an earlier slice has discarded as a dependent must not end twice.
		p_items := array(
			select i.id::text
			from unnest(p_items::uuid[]) i (id)
			cross join lateral (select o.status from pgqueue.task_live o where o.namespace = p_namespace and o.id = i.id limit 1) t
			where t.status = 'READY');
		woken := array(
			select q
			from pgqueue._end_tasks(p_namespace, p_items::uuid[], array_fill('READY'::pgqueue.task_status, array[cardinality(p_items)]),
				p_now) e, pgqueue._on_ended(p_namespace, e.ended) q);
	elsif p_operation = 'advance groups' then -- items: task IDs; p_numbers marks each as a group member (1) or a group (0)
		select a.woken, a.unfinished into woken, more
		from (
			select array_agg(i.id::uuid) filter (where i.number = 1), array_agg(i.id::uuid) filter (where i.number = 0)
			from unnest(p_items, p_numbers) i (id, number)
		) k (members, groups), pgqueue._advance_groups(p_namespace, k.members, k.groups,
			case when p_substitute then 'SUBSTITUTE' else 'MAINTENANCE' end, 1000,
			pgqueue._now() + pgqueue._time_allowed(p_time_limit)) a;
	elsif p_operation = 'resume' then -- items: IDs of locked tasks
		woken := pgqueue._resume_checked(p_namespace, p_items::uuid[], p_now);
	elsif p_operation = 'apply pauses' then -- items: IDs of tasks, which _apply_pauses locks
		select a.woken, a.changed into woken, changed from pgqueue._apply_pauses(p_namespace, p_items::uuid[], p_now) a;
	elsif p_operation = 'delete steps' then -- items: IDs of deleted tasks
		perform pgqueue._delete_steps(p_namespace, p_items::uuid[]);
	elsif p_operation = 'check sequences' then -- items: ctids in sequence_entry
		select c.woken, c.more, c.changed into woken, more, changed from pgqueue._check_sequences(p_namespace, p_items::tid[], p_now) c;
	elsif p_operation in ('wake', 'check wait lists', 'search wait lists') then -- items: resource keys
		select w.woken, w.more, w.openings, w.offered into woken, more, openings, changed
		from pgqueue._check_wait_lists(p_namespace, p_items, p_operation, p_now) w;
	elsif p_operation = 'release oversized' then -- items: resource keys
		select r.woken, r.more into woken, more from pgqueue._release_oversized(p_namespace, p_items, p_now) r;
	elsif p_operation = 'delete keys' then
		changed := pgqueue._delete_stale_keys(p_namespace, p_items::tid[]);
	elsif p_operation = 'delete windows' then
		changed := pgqueue._delete_windows(p_namespace, p_items::tid[]);
	elsif p_operation = 'delete resource keys' then
		changed := pgqueue._delete_resource_keys(p_namespace, p_items::tid[]);
	else
		changed := pgqueue._apply_by_ctid(p_namespace, p_operation, p_items::tid[]);
	end if;
end
$$;
