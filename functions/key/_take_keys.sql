-- Takes active keys for tasks that are about to get them, and returns the ids of those that got theirs. p_wanted: which of the ids want their key;
-- null for all. p_latest: which of them want the key's row also while a task holds it; they get no more than its lock. If two ids want the same key, the lower id gets it.
--
-- First it takes the keys that have no row, in one statement and in the order of their bytes; then the stale ones, in the same order. So whoever
-- waits in one of these rounds has taken only lower keys in it, and no two callers wait for each other in a circle.
create or replace function pgqueue._take_keys(p_namespace text, p_ids uuid[], p_lock_keys uuid[], p_wanted boolean[], p_latest boolean[] default null)
returns uuid[]
language plpgsql
volatile
as $$
declare
	v_taken uuid[];
	v_all boolean;
	v_stale record;
begin
	with taken as (
		insert into pgqueue.unique_lock (namespace, key, task_id)
		select p_namespace, i.lock_key, i.id
		from unnest(p_ids, p_lock_keys, p_wanted) i (id, lock_key, wanted)
		where i.wanted is not false and i.lock_key is not null
		order by i.lock_key, i.id
		on conflict do nothing
		returning task_id
	)
	select coalesce(array_agg(t.task_id), '{}'),
		count(*) = cardinality(p_ids) or count(*) = (select count(*) from unnest(p_lock_keys, p_wanted) i (lock_key, wanted) where i.wanted is not false and i.lock_key is not null)
	into v_taken, v_all
	from taken t;
	if not v_all then
		for v_stale in
			select distinct on (h.key) h.key as lock_key, p_ids[h.ordinal] as id, h.task_id as holder_id
			from pgqueue._holders(p_namespace, p_lock_keys) h
			where p_wanted[h.ordinal] is not false and h.task_id is not null and (p_latest[h.ordinal] or not h.pending)
				and h.task_id not in (select t from unnest(v_taken) t)
			order by h.key, 2
		loop
			if pgqueue._take_over(p_namespace, v_stale.lock_key, v_stale.holder_id, v_stale.id) then
				v_taken := v_taken || v_stale.id;
			end if;
		end loop;
	end if;
	return v_taken;
end
$$;
