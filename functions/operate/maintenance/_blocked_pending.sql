-- Returns whether any READY task may be blocked, which is the idle test of _sweep_followers and _sweep_resource_keys. While an old snapshot
-- prevents vacuuming, which is what _cleanup_deferred reports, the query would read many dead index entries, so the result is then true.
create or replace function pgqueue._blocked_pending(p_namespace text)
returns boolean
language plpgsql
stable
as $$
begin
	if pgqueue._cleanup_deferred(p_namespace) then
		return true;
	end if;
	perform from pgqueue.task_live t
	where t.namespace = p_namespace and t.waits_for is not null and t.status = 'READY'
	order by t.waits_for
	limit 1;
	return found;
end
$$;
