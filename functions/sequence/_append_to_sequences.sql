-- Gives tasks the next places, in input order, in sequences that the caller has locked. A null key skips its task. Returns the reason that
-- each task must wait with, or null if its sequence was empty.
--
-- A task is put behind one whose end is not committed yet. That outcome cannot see the new entry, so it leaves a check (_leave_sequences).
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
	v_firsts uuid[];
	v_lasts tid[];
begin
	with item as materialized (
		select i.key, i.id, l.place, l.number + i.rank as number, i.rank, i.rank = 1 and l.empty as has_turn
		from (
			select u.key, u.id, row_number() over (partition by u.key order by u.ordinal) as rank
			from unnest(v_keys, p_task_ids) with ordinality u (key, id, ordinal)
			where u.key is not null
		) i
		cross join lateral (
			select o.ctid as place, o.number, o.has_turn and o.task_id is null as empty
			from pgqueue.sequence_entry o
			where o.namespace = p_namespace and o.key = i.key
			order by o.number desc
			limit 1
		) l
	), added as (
		insert into pgqueue.sequence_entry (namespace, key, number, task_id, has_turn)
		select p_namespace, i.key, i.number, i.id, i.has_turn from item i
		on conflict do nothing -- only an entry newer than the snapshot can conflict, and this makes it a serialization failure
	), removed as (
		delete from pgqueue.sequence_entry e
		where e.namespace = p_namespace and e.ctid = any (array(select i.place from item i where i.has_turn))
	)
	select array_agg(i.id) filter (where i.has_turn), array_agg(i.place) filter (where i.rank = 1 and not i.has_turn)
	into v_firsts, v_lasts
	from item i;
	if current_setting('transaction_isolation') in ('repeatable read', 'serializable') then
		-- The sequence may have moved past the entry that looked like its last, and past the numbers just taken. Locking it fails then.
		-- This lock does not block the outcome of the entry's task.
		perform from pgqueue.sequence_entry e where e.namespace = p_namespace and e.ctid = any (v_lasts) for key share;
	end if;
	return array(
		select case when f.id is null then pgqueue._sequence_wait(i.key) end
		from unnest(p_sequence_keys, p_task_ids) with ordinality i (key, id, ordinal)
		left join unnest(v_firsts) f (id) on f.id = i.id
		order by i.ordinal);
end
$$;
