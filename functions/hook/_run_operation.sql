-- Applies one maintenance operation to a batch of items, for _run_batch. The items are ctids, unless the comment on a branch below
-- specifies otherwise.
-- p_numbers: a number for each item, used only by 'advance groups'.
-- p_substitute: true if another session may be running the same maintenance job concurrently (see _lock_job). In that case, 'archive'
-- appends its counts to count_log instead of updating the totals, and 'advance groups' runs as a SUBSTITUTE (see _advance_groups).
--
-- Each operation sets only some of the outputs.
-- woken: the queues to notify. more: whether work remains. deleted: the IDs of deleted tasks. changed: the number of changed rows.
-- opens_at: the earliest time at which one of the resource keys in p_items stops being blocked by its rate limit or by close_scope.
create or replace function pgqueue._run_operation(
	p_namespace text, p_operation text, p_items text[], p_numbers integer[], p_now timestamptz, p_substitute boolean,
	out woken text[], out more boolean, out deleted uuid[], out opens_at timestamptz, out changed bigint)
returns record
language plpgsql
volatile
as $$
declare
	v_ids uuid[];
	v_groups uuid[];
	v_id uuid;
	v_rows tid[];
	v_end record;
	v_free text[];
	v_slots integer[];
	v_tallies pgqueue._tally[];
	v_expired pgqueue._expiry_tally[];
begin
	if p_operation = 'archive' and p_substitute then -- items: ctids of locked tasks
		perform pgqueue._log_tallies(p_namespace, pgqueue._archive(p_namespace, p_items::tid[]));
	elsif p_operation = 'archive' then
		perform pgqueue._apply_tallies(p_namespace, pgqueue._archive(p_namespace, p_items::tid[]), p_now);
	elsif p_operation = 'count' then -- items: ctids in count_log
		v_rows := p_items::tid[];
		with taken as (
			delete from pgqueue.count_log l where l.namespace = p_namespace and l.ctid = any (v_rows) returning l.tallies, l.expired
		)
		select (select array_agg(e.tally) from (select unnest(t.tallies) as tally from taken t) e),
			(select array_agg(e.tally) from (select unnest(t.expired) as tally from taken t) e)
		into v_tallies, v_expired;
		perform pgqueue._apply_tallies(p_namespace, v_tallies, p_now), pgqueue._count_expired(p_namespace, v_expired, p_now);
	elsif p_operation = 'prune' then
		deleted := pgqueue._delete_archived(p_namespace, p_items::tid[]);
	elsif p_operation = 'release followers' then -- items: IDs of settled tasks that still block a follower (see _end_superseded)
		woken := pgqueue._release_followers(p_namespace, p_items::uuid[]);
	elsif p_operation in ('supersede', 'expire') then
		-- The items are IDs of locked tasks that have expired or that a newer task supersedes (see _end_superseded). Although this call
		-- passes the status READY, it discards the tasks: _end_tasks changes READY to DISCARDED in both cases.
		v_end := pgqueue._end_tasks(p_namespace, p_items::uuid[], array_fill('READY'::pgqueue.task_status, array[cardinality(p_items)]),
			p_now);
		woken := array(select q from pgqueue._on_ended(p_namespace, v_end.ended) q);
	elsif p_operation = 'advance groups' then -- items: task IDs; p_numbers marks each as a group member (1) or a group (0)
		select array_agg(i.id::uuid) filter (where i.number = 1), array_agg(i.id::uuid) filter (where i.number = 0) into v_ids, v_groups
		from unnest(p_items, p_numbers) i (id, number);
		select a.woken, a.unfinished into woken, more
		from pgqueue._advance_groups(p_namespace, v_ids, v_groups, case when p_substitute then 'SUBSTITUTE' else 'MAINTENANCE' end, 1000) a;
	elsif p_operation = 'resume' then -- items: IDs of locked tasks
		foreach v_id in array p_items::uuid[] loop
			-- The task may have received a signal (see send_signal). The column generation is the ID under which the task's signals are
			-- stored, and null stands for the task's own ID. So this update leaves the generation the same, and is made only for two side
			-- effects. First, it writes a new version of the task's row. A REPEATABLE READ or SERIALIZABLE transaction whose snapshot is
			-- too old to see the signal then cannot lock the row, and so cannot claim the task. Second, a non-null generation makes
			-- _complete_and_delete delete the task's signals along with the task.
			update pgqueue.task_live t set generation = coalesce(t.generation, t.id) where t.namespace = p_namespace and t.id = v_id;
			woken := woken || array(select q from pgqueue._resume(p_namespace, v_id, p_now) q);
		end loop;
	elsif p_operation = 'apply pauses' then -- items: IDs of tasks, which _apply_pauses locks
		select a.woken, a.changed into woken, changed from pgqueue._apply_pauses(p_namespace, p_items::uuid[], p_now) a;
	elsif p_operation = 'delete steps' then -- items: IDs of deleted tasks
		perform pgqueue._delete_steps(p_namespace, p_items::uuid[]);
	elsif p_operation = 'check sequences' then -- items: ctids in sequence_entry
		select c.woken, c.more, c.changed into woken, more, changed from pgqueue._check_sequences(p_namespace, p_items::tid[], p_now) c;
	elsif p_operation in ('wake', 'wake from floors') then
		-- Items: resource keys. For each key with free slots, unblock the first tasks that wait for it. 'wake' searches all of the key's
		-- waiting tasks. 'wake from floors' skips dead index entries by starting at the key's floors, which are due times that claims have
		-- saved as starting points for this search (see _move_floors).
		select array_agg(r.key) filter (where r.free > 0), array_agg(r.free) filter (where r.free > 0), min(r.opens_at)
		into v_free, v_slots, opens_at
		from pgqueue._resource_capacity(p_namespace, pgqueue._no_slot_requests(p_items), p_now) r;
		woken := array(select distinct q from pgqueue._wake(p_namespace, v_free, v_slots, p_exhaustive => p_operation = 'wake') q);
		more := v_free is not null;
	else
		changed := pgqueue._apply_by_ctid(p_namespace, p_operation, p_items::tid[]);
	end if;
end
$$;
