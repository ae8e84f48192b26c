-- Runs one bounded step of sequence maintenance. Normally, the transaction that ends a task also unblocks the next task of its sequence. If
-- it cannot, it sets check_at on the ended task's row in sequence_entry. This function passes such rows to _check_sequences, newest first.
-- p_search: if true, the function also samples 100 sequences to find any whose first task was deleted manually. If false, it reads only the
-- rows whose check_at is in the last 10 seconds. The caller passes false while an old snapshot prevents vacuuming, because the older part
-- of the index on check_at is then full of dead entries.
-- woken: the queues to notify, or null if no sequence advanced to its next task. unfinished: true if more work is ready.
create or replace function pgqueue._sweep_sequences(
	p_namespace text, p_now timestamptz, p_search boolean, out woken text[], out unfinished boolean)
returns record
language plpgsql
volatile
as $$
declare
	v_since constant timestamptz := case when p_search then '-infinity' else p_now - interval '10 seconds' end;
	v_start constant uuid := gen_random_uuid();
	v_skipped bigint;
	v_checks tid[];
	v_deleted tid[];
	v_batch record;
begin
	unfinished := false;
	perform from pgqueue.sequence_lock l where l.namespace = p_namespace order by l.key limit 1;
	if not found then
		return;
	end if;
	v_skipped := pgqueue._failure_offset(p_namespace, 'sequence checks');
	v_checks := array(
		select e.ctid
		from pgqueue.sequence_entry e
		where e.namespace = p_namespace and e.check_at between v_since and p_now
		order by e.check_at desc
		offset v_skipped
		limit 1000);
	if p_search then
		-- Sample 100 sequences, starting at a random key and wrapping around. The keys are hashes and thus evenly distributed, so repeated
		-- calls eventually visit every sequence without having to store a cursor.
		select array_agg(e.row_id) into v_deleted
		from (
			(select l.key, 1 as part from pgqueue.sequence_lock l where l.namespace = p_namespace and l.key >= v_start order by l.key
				limit 100)
			union all
			(select l.key, 2 from pgqueue.sequence_lock l where l.namespace = p_namespace and l.key < v_start order by l.key limit 100)
			order by part, key
			limit 100
		) k
		cross join lateral (
			select o.ctid as row_id, o.task_id from pgqueue.sequence_entry o
			where o.namespace = p_namespace and o.key = k.key
			order by o.number
			limit 1
		) e
		where e.task_id is not null
			and (select true from pgqueue.task t where t.namespace = p_namespace and t.id = e.task_id limit 1) is null;
	end if;
	v_batch := pgqueue._run_batch(p_namespace, 'check sequences', (v_checks || v_deleted)::text[], p_now);
	woken := v_batch.woken;
	-- _check_sequences leaves an entry unchanged if a producer holds its sequence's lock or if the next task is locked. Report such entries
	-- to _save_failure_offset as failures, so that the following batches skip them instead of selecting them again.
	unfinished := pgqueue._save_failure_offset(p_namespace, 'sequence checks', v_skipped, cardinality(v_checks) = 1000,
		greatest(cardinality(v_checks) - v_batch.changed, 0));
	unfinished := unfinished or v_batch.more;
end
$$;
