-- Deletes expired rows from the table statistic, up to p_max for each time resolution (see _periods). It also deletes the totals in
-- task_count for each queue and task type that has had no tasks during the whole period for which statistics are kept. Returns whether more
-- expired rows may be left. The caller has locked the maintenance job 'archive' (see _lock_job).
create or replace function pgqueue._expire_statistics(p_namespace text, p_now timestamptz, p_max integer)
returns boolean
language plpgsql
as $$
declare
	v_idle_since timestamptz;
	v_period record;
	v_pass text;
	v_skipped bigint;
	v_ctids tid[];
	v_batch record;
	v_more boolean := false;
begin
	for v_period in
		select p.seconds, p.kept_from, (
			select true from pgqueue.statistic o
			where o.namespace = p_namespace and o.seconds = p.seconds and o.at < p.kept_from
			order by o.at limit 1) as any_expired
		from pgqueue._periods(p_now) p
	loop
		v_idle_since := least(v_idle_since, v_period.kept_from);
		continue when v_period.any_expired is null;
		v_pass := format('delete statistics %s', v_period.seconds);
		v_skipped := pgqueue._failure_offset(p_namespace, v_pass);
		v_ctids := array(
			select o.ctid from pgqueue.statistic o
			where o.namespace = p_namespace and o.seconds = v_period.seconds and o.at < v_period.kept_from
			order by o.at offset v_skipped limit p_max);
		v_batch := pgqueue._run_batch(p_namespace, 'delete statistics', v_ctids::text[], p_now);
		if pgqueue._save_failure_offset(p_namespace, v_pass, v_skipped, v_batch.changed + cardinality(v_batch.failed) = p_max,
				cardinality(v_batch.failed)) then
			v_more := true;
		end if;
	end loop;
	-- Delete idle totals from task_count only when no expired statistics are left. _namespaces finds an idle namespace by its rows in
	-- task_count, so without those rows, maintenance might never visit the namespace again to delete its remaining statistics.
	if v_more then
		return true;
	end if;
	perform from pgqueue.task_count c where c.namespace = p_namespace and c.kept = 0 and c.changed_at < v_idle_since limit 1;
	if found then
		v_ctids := array(
			select unnest(array_agg(c.ctid))
			from pgqueue.task_count c
			where c.namespace = p_namespace
			group by c.queue, c.name
			having bool_and(c.kept = 0 and c.changed_at < v_idle_since));
		perform pgqueue._run_batch(p_namespace, 'delete totals', v_ctids::text[], p_now);
	end if;
	return false;
end
$$;
