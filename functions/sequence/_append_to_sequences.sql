-- Appends tasks, in input order, to sequences that the caller has locked, by inserting their rows in sequence_entry. A task with a null key
-- is skipped. Returns each task's wait reason, which is null if the task was skipped, or if its sequence was empty so that it need not
-- wait.
--
-- A task can be appended behind a task whose outcome has not committed yet. That outcome cannot see the new entry, so it sets check_at on
-- the ended task's entry, and maintenance unblocks the new task (see _leave_sequences).
create or replace function pgqueue._append_to_sequences(p_namespace text, p_sequence_keys text[], p_task_ids uuid[])
returns text[]
language plpgsql
volatile
set enable_seqscan = off
set cpu_index_tuple_cost = 100
set plan_cache_mode = force_generic_plan
set jit = off
as $$
declare
	v_keys uuid[] := array(select pgqueue._sequence_id(k) from unnest(p_sequence_keys) k);
	v_numbers bigint[];
	v_ids uuid[];
	v_turns boolean[];
	v_vacant tid[];
	v_lasts tid[];
begin
	select array_agg(i.key), array_agg(l.number + i.rank), array_agg(i.id), array_agg(i.rank = 1 and l.empty),
		array_agg(l.row_id) filter (where i.rank = 1 and l.empty), array_agg(l.row_id) filter (where i.rank = 1 and not l.empty)
	into v_keys, v_numbers, v_ids, v_turns, v_vacant, v_lasts
	from (
		select u.key, u.id, row_number() over (partition by u.key order by u.ordinal) as rank
		from unnest(v_keys, p_task_ids) with ordinality u (key, id, ordinal)
		where u.key is not null
	) i
	cross join lateral (
		select o.ctid as row_id, o.number, o.has_turn and o.task_id is null as empty
		from pgqueue.sequence_entry o
		where o.namespace = p_namespace and o.key = i.key
		order by o.number desc
		limit 1
	) l;
	-- The insert is a separate statement, because Citus rejects an insert in a CTE that reads a table.
	insert into pgqueue.sequence_entry (namespace, key, number, task_id, has_turn)
	select p_namespace, i.key, i.number, i.id, i.has_turn from unnest(v_keys, v_numbers, v_ids, v_turns) i (key, number, id, has_turn)
	-- Above READ COMMITTED, an entry newer than the snapshot may have the same number. This clause makes PostgreSQL report that as a
	-- serialization failure instead of a unique violation.
	on conflict do nothing;
	if v_vacant is not null then
		delete from pgqueue.sequence_entry e where e.namespace = p_namespace and e.ctid = any (v_vacant);
	end if;
	if current_setting('transaction_isolation') in ('repeatable read', 'serializable') then
		-- After this transaction took its snapshot, the sequence may have advanced past the entry that appears to be its last (v_lasts),
		-- and past the numbers just inserted, so that the insert found no conflict. That entry has then been deleted, and locking it causes
		-- a serialization failure. FOR KEY SHARE does not block the outcome of the entry's task.
		perform from pgqueue.sequence_entry e where e.namespace = p_namespace and e.ctid = any (v_lasts) for key share;
	end if;
	return array(
		select case when not f.has_turn then pgqueue._sequence_wait(i.key) end
		from unnest(p_sequence_keys, p_task_ids) with ordinality i (key, id, ordinal)
		left join unnest(v_ids, v_turns) f (id, has_turn) on f.id = i.id
		order by i.ordinal);
end
$$;
