-- Deletes old statistics, up to p_max rows per period length, and the totals of types that have had no tasks for as long. Returns whether more may be left.
-- The caller holds the archive chore.
create or replace function pgqueue._expire_statistics(p_namespace text, p_now timestamptz, p_max integer)
returns boolean
language plpgsql
as $$
declare
	v_idle_since constant timestamptz := (select min(p.kept_from) from pgqueue._periods(p_now) p);
	v_period record;
	v_idle record;
	v_deleted bigint;
	v_more boolean := false;
begin
	for v_period in select p.seconds, p.kept_from from pgqueue._periods(p_now) p loop
		delete from pgqueue.statistic s
		where s.namespace = p_namespace and s.ctid = any (array(
			select o.ctid from pgqueue.statistic o
			where o.namespace = p_namespace and o.seconds = v_period.seconds and o.at < v_period.kept_from
			order by o.at limit p_max));
		get diagnostics v_deleted = row_count;
		v_more := v_more or v_deleted = p_max;
	end loop;
	-- Totals go last, because maintenance finds the namespace by them.
	for v_idle in
		select c.queue, c.name
		from pgqueue.task_count c
		where c.namespace = p_namespace and not v_more
		group by c.queue, c.name
		having bool_and(c.kept = 0 and c.changed_at < v_idle_since)
		limit p_max
	loop
		delete from pgqueue.task_count c where c.namespace = p_namespace and c.queue = v_idle.queue and c.name = v_idle.name;
	end loop;
	return v_more;
end
$$;
