{{- /* Costs are in index entries; see _claim_reads. A position keeps no ranges if a full scan costs less than this. */ -}}
{{- define "min position cost" }}500{{ end -}}
{{- /* A position expires after a time that is proportional to the cost of the scan that rebuilds it, and after an hour at most. */ -}}
{{- $lifetimePerEntry := "interval '2 ms'" -}}
{{- $maxLifetimeCost := 1800000 -}}
{{- /* Each postponement of a full scan doubles a position's scan_cost and lifetime. From this cost on, the scan is no longer postponed,
	which limits the total delay to about an hour. */ -}}
{{- $maxCostToPostpone := 500000 -}}
{{- $singleRangeCost := 20 -}}
-- Saves p_position, which came from _load_position, as a new row of claim_position, and deletes the row that it replaces. p_cost: the
-- claim's wasted index reads, that is, those beyond the reads expected for the tasks that it claimed (see _claim_reads). Which ranges are
-- saved depends on the position's state:
--   - If it has not expired: its ranges, advanced past their dead entries.
--   - If it is new or expired: ranges from a full scan of task_claim_idx. While an old snapshot exists, the scan may be postponed, and
--     the existing ranges get a longer lifetime instead.
--   - If ranges would cost more than they save: none (null). This suspends the position: claims scan from the front until it expires.
--
-- It writes nothing above READ COMMITTED, while the position is suspended, or while an upgrade is still building task_requeued_idx.
create or replace function pgqueue._save_position(
	p_namespace text, p_queues text[], p_task_names text[], p_now timestamptz, p_position pgqueue.claim_position, p_cost bigint)
returns void
language plpgsql
volatile
as $$
declare
	p alias for p_position;
	-- With more ranges than this, using the position would cost a claim more than scanning from the front.
	v_max_ranges constant bigint := least(greatest(p_cost, case when p.ranges is null then 0 else p.scan_cost end) / 3, 2000);
	v_oldest bigint := p.version;
	v_costly boolean;
begin
	if current_setting('transaction_isolation') <> 'read committed' then
		return; -- the snapshot can be much older than p_now, so the position could miss tasks
	elsif p.ranges is not null and p.expires_at <= p_now and p.scan_cost < {{ $maxCostToPostpone }} then
		if pgqueue._old_snapshot_exists(p.scan_xid) then -- a full scan would be even slower now, so postpone it
			p.scan_cost := 2 * p.scan_cost;
			p.expires_at := p_now + {{ $lifetimePerEntry }} * p.scan_cost;
		end if;
	elsif cardinality(p.ranges) * {{ $singleRangeCost }} > p.scan_cost then
		-- A task that becomes claimable long after its due time, as in a sequence, needs its own single-task range. With many such ranges,
		-- a scan from the front is cheaper, unless an old snapshot keeps adding dead entries to that scan.
		v_costly := (select count(*) from unnest(p.ranges) r where r.last_due is null) * {{ $singleRangeCost }} > p.scan_cost
			and not pgqueue._old_snapshot_exists(p.scan_xid);
	end if;
	if v_costly then
		p.ranges := null;
		p.expires_at := p_now + {{ $lifetimePerEntry }} * p.scan_cost;
	elsif p.ranges is not null and p.expires_at > p_now then
		p.ranges := pgqueue._advance_ranges(p_namespace, p_task_names, p.ranges, p_now);
	elsif p.expires_at > p_now or not exists (
		select from pg_index i where i.indexrelid = to_regclass('pgqueue.task_requeued_idx') and i.indisvalid) then
		return; -- the position is suspended, or an upgrade is still building the indexes
	else
		p := pgqueue._record_open_transactions(p_namespace, p, p_now);
		p.scan_xid := pg_current_xact_id()::text::bigint;
		p.scan_cost := pgqueue._claim_reads(p_namespace);
		p.ranges := pgqueue._find_ranges(p_namespace, p_queues, p_task_names, p_now, v_max_ranges + 1, true);
		p.scan_cost := greatest(pgqueue._claim_reads(p_namespace) - p.scan_cost, p_cost);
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
