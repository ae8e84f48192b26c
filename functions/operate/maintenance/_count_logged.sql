-- Adds the oldest rows of count_log to the tables task_count and statistic, and deletes those rows from the log. Each row has an array of
-- tallies, which are changes to the task counts. One call processes about p_max tallies. Returns whether more rows may be left. The caller
-- has locked the maintenance job 'archive' (see _lock_job).
create or replace function pgqueue._count_logged(p_namespace text, p_now timestamptz, p_max integer)
returns boolean
language plpgsql
as $$
declare
	v_skipped bigint;
	v_ctids tid[];
	v_full boolean;
	v_batch record;
begin
	perform from pgqueue.count_log c where c.namespace = p_namespace order by c.id limit 1;
	if not found then
		return false;
	end if;
	v_skipped := pgqueue._failure_offset(p_namespace, 'count');
	-- Estimate the number of tallies by dividing the stored size of the arrays by 100 bytes per tally. Counting the elements would have to
	-- read each array, whereas pg_column_size does not.
	select array_agg(l.row_id) filter (where l.bytes_before / 100 < p_max), count(*) = p_max
		or coalesce(max(l.bytes_before) / 100 >= p_max, false)
	into v_ctids, v_full
	from (
		select o.row_id, sum(o.bytes) over (order by o.id) - o.bytes as bytes_before
		from (
			select c.id, c.ctid as row_id, pg_column_size(c.tallies) as bytes
			from pgqueue.count_log c
			where c.namespace = p_namespace
			order by c.id
			offset v_skipped
			limit p_max
		) o
	) l;
	v_batch := pgqueue._run_batch(p_namespace, 'count', v_ctids::text[], p_now);
	return pgqueue._save_failure_offset(p_namespace, 'count', v_skipped, v_full, cardinality(v_batch.failed));
end
$$;
