-- Locks sequences until the transaction ends, so that their tasks are numbered in commit order. p_keys: hashes from _sequence_id; nulls are
-- ignored. One statement inserts or locks all their rows in sequence_lock in key order, so that callers cannot deadlock.
--
-- For a new sequence, the function also inserts a first row in sequence_entry, without a task. That entry's number is the current time in
-- microseconds, so that it sorts after any dead index entries of a deleted sequence with the same key. A backward scan for the sequence's
-- last entry then does not have to read those dead entries.
--
-- _race_cause recognizes this function by its name, and reports a conflict in it as sequence_changed.
create or replace function pgqueue._lock_sequences(p_namespace text, p_keys uuid[])
returns void
language plpgsql
volatile
as $$
declare
	v_new uuid[];
	v_now timestamptz;
	v_number bigint;
begin
	with created as (
		insert into pgqueue.sequence_lock as l (namespace, key)
		select p_namespace, k.key from unnest(p_keys) k (key) where k.key is not null group by k.key order by k.key
		-- The WHERE condition is always false, so an existing row is locked but not updated.
		on conflict (namespace, key) do update set key = l.key where l.key <> excluded.key
		returning l.key
	)
	select array_agg(c.key) into v_new from created c;
	if v_new is not null then
		v_now := pgqueue._now();
		v_number := (extract(epoch from v_now) * 1000000)::bigint;
		insert into pgqueue.sequence_entry (namespace, key, number, has_turn, check_at)
		select p_namespace, k.key, v_number, true, v_now from unnest(v_new) k (key);
	end if;
end
$$;
