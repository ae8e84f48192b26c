-- Acquires active keys for the given task IDs, and returns the IDs that acquired their keys, or null if none did. An ID acquires its key if
-- the key has no row yet. It also acquires a key whose holder is settled or deleted, unless another pending task inherits the key (see
-- _transfer_key). If several IDs have the same key, only the lowest ID can acquire it.
-- p_wanted: for each ID, whether to acquire its key. Null means all of them.
--
-- A single statement inserts or locks the rows of all wanted keys, in the keys' byte order. Concurrent calls therefore lock in the same
-- order and cannot deadlock, even while rows are being inserted and deleted. The rows stay locked, so the rest of the transaction never has
-- to wait for these keys.
create or replace function pgqueue._take_keys(p_namespace text, p_ids uuid[], p_lock_keys uuid[], p_wanted boolean[])
returns uuid[]
language plpgsql
volatile
as $$
declare
	v_ids uuid[];
	v_keys uuid[];
	v_taken uuid[];
	v_stale record;
begin
	select array_agg(k.id), array_agg(k.key) into v_ids, v_keys
	from (
		select distinct on (i.key) i.id, i.key
		from unnest(p_ids, p_lock_keys, p_wanted) i (id, key, wanted)
		where i.wanted is not false and i.key is not null
		order by i.key, i.id
	) k;
	if v_keys is null then
		return null;
	end if;
	with taken as (
		insert into pgqueue.unique_lock as l (namespace, key, task_id)
		select p_namespace, i.key, i.id from unnest(v_keys, v_ids) i (key, id) order by i.key
		-- ON CONFLICT DO UPDATE locks an existing row even if its WHERE condition is false. The condition is always false here, because
		-- none of these IDs holds its key yet. An existing row is therefore locked but not changed.
		on conflict (namespace, key) do update set task_id = l.task_id where l.task_id = excluded.task_id
		returning l.task_id
	)
	select array_agg(t.task_id) into v_taken from taken t;
	if cardinality(v_taken) is distinct from cardinality(v_ids) then
		for v_stale in
			select v_keys[k.ordinal] as key, v_ids[k.ordinal] as id, k.holder_id
			-- Passing -infinity as the time makes expired holders count as pending, so they keep their keys here. A cancelled holder
			-- keeps its key too, because _transfer_key refuses a running one. _enqueue handles both.
			from pgqueue._key_states(p_namespace, v_keys, null, '-infinity') k
			where not k.pending and k.holder_id <> v_ids[k.ordinal]
		loop
			if pgqueue._transfer_key(p_namespace, v_stale.key, v_stale.holder_id, v_stale.id) then
				v_taken := v_taken || v_stale.id;
			end if;
		end loop;
	end if;
	return v_taken;
end
$$;
