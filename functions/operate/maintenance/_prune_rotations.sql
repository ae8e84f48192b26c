-- Deletes up to p_max rows of the table rotation that no claim has used for 30 days. Each row is a cursor that records whose turn it is
-- among a queue's fairness keys (see _claim_round_robin). p_isolate: see _run_batch.
create or replace function pgqueue._prune_rotations(p_namespace text, p_max integer, p_isolate boolean)
returns void
language plpgsql
volatile
as $$
declare
	v_before timestamptz := pgqueue._now() - interval '30 days';
	v_skipped bigint;
	v_batch record;
	v_ctids tid[];
begin
	perform from pgqueue.rotation o where o.namespace = p_namespace and o.used_at < v_before limit 1;
	if not found then
		return;
	end if;
	v_skipped := pgqueue._failure_offset(p_namespace, 'delete rotations');
	v_ctids := array(
		select o.ctid
		from pgqueue.rotation o
		where o.namespace = p_namespace and o.used_at < v_before and pgqueue._lockable(o.xmin, o.xmax, o.tableoid, o.ctid)
		offset v_skipped
		limit p_max
		for update skip locked);
	v_batch := pgqueue._run_batch(p_namespace, 'delete rotations', v_ctids::text[], null, p_isolate => p_isolate);
	perform pgqueue._save_failure_offset(p_namespace, 'delete rotations', v_skipped, cardinality(v_ctids) = p_max,
		cardinality(v_batch.failed));
end
$$;
