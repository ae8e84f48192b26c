-- Whether a namespace is known to have nothing to archive or count, because none of its tasks has ever finished. Maintenance, which visits
-- every namespace, then does not need to lock the archiving job. This function reads at most 1000 tasks, and returns false if there may be
-- more.
create or replace function pgqueue._never_finished(p_namespace text)
returns boolean
language plpgsql
stable
as $$
begin
	return not exists (select from pgqueue.task_count c where c.namespace = p_namespace)
		and not exists (select from pgqueue.count_log l where l.namespace = p_namespace)
		and (
			select count(*) < 1000 and count(t.finished_at) = 0
			from (select o.finished_at from pgqueue.task_live o where o.namespace = p_namespace limit 1000) t);
end
$$;
