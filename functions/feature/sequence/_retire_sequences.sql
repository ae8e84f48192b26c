-- Marks each empty sequence as idle, or deletes it if it is already idle. Marking sets check_at so that the sequence is checked again in an
-- hour, and deleted if it is still idle then. Without that delay, a sequence key in regular use would leave a dead row in sequence_lock
-- each time its sequence became empty. Returns the keys of the marked and the deleted sequences.
--
-- p_keys and p_numbers identify each sequence's first entry, which has no task and which the caller has locked. The sequence is empty if no
-- entry follows. A sequence is skipped if another transaction has locked its row in sequence_lock, because a producer may have added an
-- entry that is not visible yet.
create or replace function pgqueue._retire_sequences(p_namespace text, p_keys uuid[], p_numbers bigint[], p_now timestamptz)
returns uuid[]
language plpgsql
volatile
as $$
declare
	v_delete_at constant timestamptz := p_now + interval '1 hour';
	v_locks tid[];
	v_emptied tid[];
	v_to_delete tid[];
begin
	with last as materialized (
		select h.key, h.number
		from unnest(p_keys, p_numbers) h (key, number)
		where (select true from pgqueue.sequence_entry n
			where n.namespace = p_namespace and n.key = h.key and n.number = h.number + 1) is null
	)
	select array_agg(h.key), array_agg(h.number), array_agg(l.row_id) into p_keys, p_numbers, v_locks
	from last h
	cross join lateral (
		select o.ctid as row_id
		from pgqueue.sequence_lock o
		where o.namespace = p_namespace and o.key between h.key and h.key
		order by o.key desc
		limit 1
		for update skip locked
	) l;
	if p_keys is null then
		return null;
	end if;
	-- Check again that the sequences are empty. This must be a separate statement, so that its snapshot includes the entries of all
	-- producers that committed before the locks were acquired.
	select array_agg(h.key), array_agg(e.row_id) filter (where not e.idle), array_agg(e.row_id) filter (where e.idle),
		array_agg(h.lock_row_id) filter (where e.idle)
	into p_keys, v_emptied, v_to_delete, v_locks
	from unnest(p_keys, p_numbers, v_locks) h (key, number, lock_row_id)
	cross join lateral (
		select o.ctid as row_id, o.idle from pgqueue.sequence_entry o
		where o.namespace = p_namespace and o.key = h.key and o.number = h.number limit 1
	) e
	where (select true from pgqueue.sequence_entry n where n.namespace = p_namespace and n.key = h.key and n.number = h.number + 1) is null;
	-- Mark the entry as idle, and change its number from n to n + 1. The new number guards against a producer whose old snapshot still
	-- shows a task in entry n. If the number stayed n, that producer would append a task as entry n + 1, blocked forever behind a task that
	-- has already ended. With the new number, the producer's insert conflicts with this row and raises a serialization failure.
	update pgqueue.sequence_entry e
	set number = e.number + 1, idle = true, check_at = v_delete_at
	where e.namespace = p_namespace and e.ctid = any (v_emptied);
	if v_to_delete is not null then
		delete from pgqueue.sequence_entry e where e.namespace = p_namespace and e.ctid = any (v_to_delete);
		delete from pgqueue.sequence_lock l where l.namespace = p_namespace and l.ctid = any (v_locks);
	end if;
	return p_keys;
end
$$;
