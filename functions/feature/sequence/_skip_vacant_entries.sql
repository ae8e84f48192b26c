-- Removes vacant entries, those without a task, from the front of sequences. An entry whose task was deleted manually counts as vacant.
-- p_keys and p_numbers identify each sequence's first row in sequence_entry, which is vacant and is locked by the caller.
--
-- In each sequence, the function looks at most p_max_skip positions ahead, and deletes all of the leading vacant entries except the last.
-- The entry that it keeps is now the first, so it gets has_turn = true, and check_at = p_now so that maintenance examines it. Returns the
-- number of each sequence's first entry after these changes, in input order.
create or replace function pgqueue._skip_vacant_entries(
	p_namespace text, p_keys uuid[], p_numbers bigint[], p_max_skip integer, p_now timestamptz)
returns bigint[]
language plpgsql
volatile
as $$
declare
	v_numbers bigint[];
begin
	with run as materialized (
		select h.ordinal, h.key, h.number as first_number, l.number as last_number, l.row_id, l.number > h.number or l.occupied as changes
		from unnest(p_keys, p_numbers) with ordinality h (key, number, ordinal)
		left join lateral (
			select o.number
			from pgqueue.sequence_entry o
			where o.namespace = p_namespace and o.key = h.key and o.number between h.number + 1 and h.number + p_max_skip
				and (select true from pgqueue.task t where t.namespace = p_namespace and t.id = o.task_id limit 1)
			order by o.number
			limit 1
		) n on true
		cross join lateral (
			select o.ctid as row_id, o.number, o.task_id is not null as occupied
			from pgqueue.sequence_entry o
			where o.namespace = p_namespace and o.key = h.key
				and o.number between h.number and coalesce(n.number - 1, h.number + p_max_skip)
			order by o.number desc
			limit 1
		) l
	), moved as (
		update pgqueue.sequence_entry e
		set task_id = null, halts = false, has_turn = true, check_at = p_now
		where e.namespace = p_namespace and e.ctid = any (array(select r.row_id from run r where r.changes))
	), removed as (
		delete from pgqueue.sequence_entry e
		where e.namespace = p_namespace and e.ctid = any (array(
			select p.row_id
			from run r
			cross join lateral (
				select o.ctid as row_id from pgqueue.sequence_entry o
				where o.namespace = p_namespace and o.key = r.key and o.number between r.first_number and r.last_number - 1
				order by o.number
			) p
			where r.changes))
	)
	select array_agg(r.last_number order by r.ordinal) into v_numbers from run r;
	return v_numbers;
end
$$;
