-- Returns true if no task of the namespace has ever finished, so that there is nothing to archive or to add to the statistics.
-- _archive_step, which runs for every namespace, then avoids the cost of calling _lock_job. The function reads at most 1000 tasks, and
-- returns false if it reaches that limit.
create or replace function pgqueue._never_finished(p_namespace text)
returns boolean
language plpgsql
stable
as $$
begin
	perform from pgqueue.task_count c where c.namespace = p_namespace limit 1;
	if found then
		return false;
	end if;
	return not exists (select from pgqueue.count_log l where l.namespace = p_namespace)
		and (
			select count(*) < 1000 and count(t.finished_at) = 0
			from (select o.finished_at from pgqueue.task_live o where o.namespace = p_namespace limit 1000) t);
end
$$;
