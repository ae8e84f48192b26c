-- Finds the suspects that are running under a lease, except those in p_except. A suspect is a task that was running when its worker crashed
-- (see _reap_tasks). ids: their IDs. lowest: their lowest crash_limit, or null if there are none.
create or replace function pgqueue._running_suspects(p_namespace text, p_lease_id uuid, p_except uuid[], out ids uuid[], out lowest integer)
returns record
language plpgsql
stable
as $$
begin
	select coalesce(array_agg(i.id), '{}'), min(t.crash_limit) into ids, lowest
	from (
		select unnest(l.suspects) from pgqueue.lease l where l.namespace = p_namespace and l.id = p_lease_id except select unnest(p_except)
	) i (id)
	cross join lateral (
		select o.status, o.lease_id, o.crash_limit from pgqueue.task_live o where o.namespace = p_namespace and o.id = i.id limit 1
	) t
	where t.status = 'RUNNING' and t.lease_id = p_lease_id and t.crash_limit is not null;
end
$$;
