-- Returns the newest saved position for claims on these queues and types (see "Positions" in README.md), extended to cover its arrivals:
-- the tasks that were created or requeued since it was saved. It writes nothing. If there is no usable position, the result's field
-- "ranges" is null, and the claim must scan task_claim_idx from the front.
--
-- The field searched_from is the time from which arrivals were searched for. It is null if no ranges were saved, and -infinity if the
-- position has expired or become invalid.
create or replace function pgqueue._load_position(p_namespace text, p_queues text[], p_task_names text[], p_now timestamptz)
returns pgqueue.claim_position
language plpgsql
stable
as $$
declare
	v_key bigint := coalesce(hash_array_extended(p_task_names, 0) >> 1, 0);
	v_queue text;
	p pgqueue.claim_position;
	v_bits bigint;
	v_since timestamptz;
begin
	-- The position's key is a hash of the types and queues. The queues' hashes are added up, so that their order does not matter.
	foreach v_queue in array p_queues loop
		v_key := v_key + coalesce(hashtextextended(v_queue, 0) >> 20, 0);
	end loop;
	select o.* into p from pgqueue.claim_position o where o.namespace = p_namespace and o.key = v_key order by o.version desc limit 1;
	if not found then
		p.key := v_key;
		return p;
	elsif p.ranges is null then
		p.searched_from := null;
		return p;
	end if;
	-- Choose how far back to search for arrivals. They are found by their timestamps, which the writing transaction read from the clock.
	-- That transaction can stall between reading the clock and getting its transaction ID, and until then no snapshot lists it as in
	-- progress. To find its tasks anyway, each search starts before p.valid_at, the time up to which the position is complete.
	--
	-- This margin is usually small, and occasionally large enough for a long stall. It is 2 * 4^n ms, for the largest n from 1 to 7 such
	-- that the clock has passed a multiple of 4^n ms since p.valid_at (n is 1 if there is none). The highest set bit in v_bits, the XOR of
	-- the two times, gives n. If a transaction in p.open_xids has ended, the search also goes back at least twice as far as the earliest
	-- time at which that transaction may have written a task.
	v_bits := (date_part('epoch', p.valid_at) * 1000)::bigint # (date_part('epoch', p_now) * 1000)::bigint;
	v_since := least(p.valid_at, p_now) - interval '2 ms' * 4 ^ least(floor(ln(greatest(v_bits, 4) + 0.5) / ln(4)), 7);
	p := pgqueue._record_open_transactions(p_namespace, p, p_now);
	p.searched_from := least(p.searched_from - (p_now - p.searched_from), v_since);
	p.ranges := pgqueue._add_arrivals(p_namespace, p_queues, p_task_names, p.ranges, p.searched_from, p_now, p.scan_cost);
	if p.ranges is null or p.expires_at <= p_now then
		-- An infinitely old searched_from makes the claim call _save_position, which then treats the position as expired.
		p.searched_from := '-infinity';
		p.expires_at := p_now;
	end if;
	return p;
end
$$;
