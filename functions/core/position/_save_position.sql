{{- /* A position expires after a time that is proportional to the cost of the scan that rebuilds it, and after an hour at most. */ -}}
{{- $lifetimePerEntry := "interval '2 ms'" -}}
{{- $maxLifetimeCost := 1800000 -}}
{{- /* Each postponement of a full scan doubles a position's scan_cost and lifetime. From this cost on, the scan is no longer postponed,
	which limits the total delay to about an hour. */ -}}
{{- $maxCostToPostpone := 500000 -}}
{{- $singleRangeCost := 20 -}}
{{- /* Below this cost, a scan from the front is cheaper than ranges behind which woken tasks keep landing. */ -}}
{{- $wakingCost := 5000 -}}
-- Saves a position (see "Positions" in README.md) as a new row of claim_position, and deletes the row that it replaces. p_position is the
-- result of _load_position. p_cost is the number of index reads that the claim wasted, that is, those beyond the reads expected for the
-- tasks that it claimed (see _claim_reads). p_waking: whether it has met tasks that are blocked and woken, which keep landing behind the
-- ranges.
--
-- The saved ranges depend on the position's state:
--   - If the position has not expired, its ranges are advanced past their dead index entries.
--   - If the position is new or has expired, its ranges are rebuilt by a full scan of task_claim_idx. While an old snapshot makes that scan
--     slow, the function may postpone it and extend the lifetime of the existing ranges instead.
--   - If using ranges would cost more than it saves, null is saved instead. The position is then suspended: until it expires, claims scan
--     the index from the front.
--
-- The function writes nothing if the isolation level is above READ COMMITTED, or if the position is already suspended. It also writes
-- nothing if the ranges must be rebuilt while an upgrade is still building task_requeued_idx.
create or replace function pgqueue._save_position(
	p_namespace text, p_queues text[], p_task_names text[], p_now timestamptz, p_position pgqueue.claim_position, p_cost bigint,
	p_waking boolean default null)
returns void
language plpgsql
volatile
as $$
declare
	p alias for p_position;
	-- The most ranges that are worth saving. With more, reading the ranges would cost a claim more than scanning the index from the front.
	-- The limit allows one range per 3 index entries that such a scan reads, and 2000 ranges at most.
	v_max_ranges constant bigint := least(greatest(p_cost, case when p.ranges is null then 0 else p.scan_cost end) / 3,
		{{ template "max ranges" }});
	v_oldest bigint := p.version;
	v_reconsider constant boolean := p_waking and p.ranges is not null and p.version % 4 = 1; -- finding old snapshots is slow
	v_costly boolean;
begin
	if current_setting('transaction_isolation') in ('repeatable read', 'serializable') then
		-- At stricter isolation levels, the snapshot can be much older than p_now. A position built from it could miss tasks that were
		-- committed in between.
		return;
	elsif p.ranges is not null and p.expires_at <= p_now and p.scan_cost < {{ $maxCostToPostpone }} then
		-- The position has expired, so a full scan of the index is due. If a snapshot from before the previous full scan is still open, the
		-- index entries that have died since then cannot be removed, so the new scan would be even slower. In that case, postpone the scan
		-- by renewing the position for twice its previous lifetime.
		if pgqueue._old_snapshot_exists(p.scan_xid) then
			p.scan_cost := 2 * p.scan_cost;
			p.expires_at := p_now + {{ $lifetimePerEntry }} * p.scan_cost;
		end if;
	elsif v_reconsider and p.scan_cost < {{ $wakingCost }} then
		v_costly := not pgqueue._old_snapshot_exists(p.scan_xid);
	elsif v_reconsider and p.expires_at < p_now + 0.9 * {{ $lifetimePerEntry }} * least(p.scan_cost, {{ $maxLifetimeCost }})
			and not pgqueue._old_snapshot_exists(p.scan_xid) then
		p.expires_at := p_now; -- measure again: blocking a backlog makes scans dear only until its entries are marked dead
	elsif cardinality(p.ranges) * {{ $singleRangeCost }} > p.scan_cost then
		-- A task that becomes claimable long after its due time, for example after waiting in a sequence, gets a range of its own (see
		-- _add_arrivals). If there are many such ranges, scanning the index from the front is cheaper than reading them. Keep the ranges
		-- anyway while an old snapshot exists, because dead index entries then accumulate and make a scan from the front slower and slower.
		v_costly := (select count(*) from unnest(p.ranges) r where r.last_due is null) * {{ $singleRangeCost }} > p.scan_cost
			and not pgqueue._old_snapshot_exists(p.scan_xid);
	end if;
	if v_costly then
		p.ranges := null;
		p.expires_at := p_now + {{ $lifetimePerEntry }} * greatest(p.scan_cost, case when p_waking then 2000 end);
	elsif p.ranges is not null and p.expires_at > p_now then
		p.ranges := pgqueue._advance_ranges(p_namespace, p_task_names, p.ranges, p_now);
	elsif p.expires_at > p_now or not exists (
		select from pg_index i where i.indexrelid = to_regclass('pgqueue.task_requeued_idx') and i.indisvalid) then
		-- Either the position is suspended (it has no ranges and has not expired), or an upgrade is still building task_requeued_idx.
		-- Claims need that index to add requeued tasks to a position's ranges.
		return;
	elsif (select o.version > coalesce(p.version, 0) and o.expires_at > p_now from pgqueue.claim_position o
		where o.namespace = p_namespace and o.key = p.key order by o.version desc limit 1) then
		-- The position has been rebuilt since the claim loaded it, by a concurrent claim or by _skip_expired.
		return;
	else
		p := pgqueue._record_open_transactions(p_namespace, p, p_now);
		p.scan_xid := pg_current_xact_id()::text::bigint;
		p.scan_cost := pgqueue._claim_reads(p_namespace);
		p.ranges := pgqueue._find_ranges(p_namespace, p_queues, p_task_names, p_now, v_max_ranges + 1, true);
		p.scan_cost := pgqueue._claim_reads(p_namespace) - p.scan_cost;
		p.scan_cost := greatest(p.scan_cost, least(p_cost, case when p_waking then 2 * p.scan_cost end)); -- each of its rounds has scanned
		p.expires_at := p_now + {{ $lifetimePerEntry }} * least(p.scan_cost, {{ $maxLifetimeCost }});
		if cardinality(p.ranges) > v_max_ranges or p.scan_cost < {{ template "min position cost" }} then
			p.ranges := null;
		end if;
		v_oldest := 0; -- also delete the older versions that concurrent claims have left
	end if;
	delete from pgqueue.claim_position d
	where d.namespace = p_namespace and d.ctid = any (array(
		select o.ctid from pgqueue.claim_position o where o.namespace = p_namespace and o.key = p.key
			and o.version between v_oldest and p.version
		for update skip locked));
	insert into pgqueue.claim_position
		(namespace, key, version, writer, ranges, valid_at, searched_from, open_xids, open_since, scan_xid, scan_cost, expires_at)
	values (p_namespace, p.key, coalesce(p.version, 0) + 1, gen_random_uuid(), p.ranges, p.valid_at, p.searched_from,
		p.open_xids, p.open_since, p.scan_xid, p.scan_cost, p.expires_at);
end
$$;
