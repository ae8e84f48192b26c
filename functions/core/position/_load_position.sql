-- Returns the newest saved position (see "Positions" in README.md) for claims on these queues and types. The position's ranges are extended
-- to cover the tasks that were created or requeued since it was saved. The function writes nothing. If no ranges were saved, or
-- _add_arrivals has invalidated them, the result's field "ranges" is null, and the claim must scan task_claim_idx from the front. A
-- position that has merely expired keeps its ranges.
--
-- The result's field searched_from is the time from which the function searched for new and requeued tasks. The field is null if no ranges
-- were saved, and -infinity if the position has expired or become invalid.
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
	elsif p.valid_at > p_now + {{ template "max clock skew" }} then -- the clock was set back further than the search below reaches
		p.ranges := null;
		p.searched_from := '-infinity';
		p.expires_at := p_now;
		return p;
	end if;
	-- Choose how far back to search for new and requeued tasks. The saved ranges cover the tasks written before p.valid_at, with two
	-- exceptions.
	--
	-- First, a transaction may read the clock for a task's timestamp, and then stall before it gets a transaction ID. Its task is dated
	-- before p.valid_at, yet the transaction is missing from p.open_xids, the list of those that were in progress at that time. To find
	-- such tasks, the search starts some margin before p.valid_at (v_since).
	--
	-- A large margin is expensive, so it is used only occasionally. For example, the margin is normally 8 ms, at least 32 ms once every 16
	-- ms, and about 33 seconds once every 16 seconds. In general it is 2 * 4^n ms, where n is the largest number from 1 to 7 such that the
	-- clock has crossed a multiple of 4^n ms since p.valid_at, or 1 if there is none. n is computed from the highest set bit of v_bits, the
	-- XOR of p.valid_at and p_now in milliseconds.
	--
	-- Second, the tasks of the transactions in p.open_xids were not visible yet. If any of those transactions has now ended,
	-- _record_open_transactions sets p.searched_from to the earliest time at which it may have written a task. The search then goes back at
	-- least twice as far: 10 seconds, if that time was 5 seconds ago.
	v_bits := (date_part('epoch', p.valid_at) * 1000)::bigint # (date_part('epoch', p_now) * 1000)::bigint;
	v_since := least(p.valid_at, p_now) - interval '2 ms' * 4 ^ least(floor(ln(greatest(v_bits, 4) + 0.5) / ln(4)), 7);
	p := pgqueue._record_open_transactions(p_namespace, p, p_now);
	p.searched_from := least(p.searched_from - (p_now - p.searched_from), v_since);
	p.ranges := pgqueue._add_arrivals(p_namespace, p_queues, p_task_names, p.ranges, p.searched_from, p_now, p.scan_cost);
	if p.ranges is null or p.expires_at <= p_now then
		-- The position has expired, or _add_arrivals has invalidated it by returning null. Setting searched_from to -infinity makes
		-- pgqueue.claim call _save_position. Also mark an invalid position as expired. Otherwise, _save_position would treat it as
		-- suspended and would not rebuild its ranges.
		p.searched_from := '-infinity';
		p.expires_at := p_now;
	end if;
	return p;
end
$$;
