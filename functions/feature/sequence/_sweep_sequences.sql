-- Runs one bounded step of sequence maintenance. Normally, the transaction that ends a task also unblocks the next task of its sequence. If
-- it cannot, it sets check_at on the ended task's row in sequence_entry. This function passes such rows to _check_sequences, newest first.
-- A searching step also samples 100 sequences to find any whose first task was deleted manually, or whose check_at is in the future
-- because the clock was set back. Other steps read only the rows whose check_at is in the last 10 seconds, because the older part of the
-- index on check_at is full of dead entries.
create or replace function pgqueue._sweep_sequences(p_sweep pgqueue._sweep)
returns pgqueue._sweep
language plpgsql
volatile
as $$
declare
	s alias for p_sweep;
	v_namespace constant text := s.namespace;
	v_now constant timestamptz := pgqueue._now(); -- later than s.now, to include what this step's other jobs have left
	v_since constant timestamptz := case when s.searching then '-infinity' else v_now - interval '10 seconds' end;
	v_start constant uuid := gen_random_uuid();
	v_skipped bigint;
	v_checks tid[];
	v_sampled tid[];
	v_batch record;
	v_full boolean;
begin
	if not pgqueue._has_sequences(v_namespace) then
		return s;
	end if;
	v_skipped := pgqueue._failure_offset(v_namespace, 'sequence checks');
	v_checks := array(
		select e.ctid
		from pgqueue.sequence_entry e
		where e.namespace = v_namespace and e.check_at between v_since and v_now
		order by e.check_at desc
		offset v_skipped
		limit 1000);
	if s.searching then
		-- Sample 100 sequences, starting at a random key and wrapping around. The keys are hashes and thus evenly distributed, so repeated
		-- calls eventually visit every sequence without having to store a cursor.
		select array_agg(e.row_id) into v_sampled
		from (
			(select l.key, 1 as part from pgqueue.sequence_lock l where l.namespace = v_namespace and l.key >= v_start order by l.key
				limit 100)
			union all
			(select l.key, 2 from pgqueue.sequence_lock l where l.namespace = v_namespace and l.key < v_start order by l.key limit 100)
			order by part, key
			limit 100
		) k
		cross join lateral (
			select o.ctid as row_id, o.task_id, o.check_at, o.idle from pgqueue.sequence_entry o
			where o.namespace = v_namespace and o.key = k.key
			order by o.number
			limit 1
		) e
		where case when e.task_id is null then e.check_at > v_now and e.idle is not true
			else (select true from pgqueue.task t where t.namespace = v_namespace and t.id = e.task_id limit 1) is null end;
	end if;
	v_batch := pgqueue._run_batch(v_namespace, 'check sequences', (v_checks || v_sampled)::text[], v_now);
	if v_batch.woken is not null then -- a sequence has advanced to its next task
		s.woken := s.woken || v_batch.woken;
		s.next_due := least(s.next_due, {{ template "after a missed wake-up" }});
	end if;
	-- _check_sequences leaves an entry unchanged if a producer holds its sequence's lock or if the next task is locked. Report such entries
	-- to _save_failure_offset as failures, so that the following batches skip them instead of selecting them again.
	v_full := pgqueue._save_failure_offset(v_namespace, 'sequence checks', v_skipped, cardinality(v_checks) = 1000,
		greatest(cardinality(v_checks) - v_batch.changed, 0));
	s.unfinished := s.unfinished or v_full or v_batch.more;
	return s;
end
$$;
