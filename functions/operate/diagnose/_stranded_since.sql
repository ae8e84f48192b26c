-- If a namespace has no live worker, returns the earliest expiry of a lease that still has running tasks. Otherwise, or if there is no such
-- lease, returns null. Workers reclaim each other's tasks within seconds, but these may stay RUNNING until a worker starts.
create or replace function pgqueue._stranded_since(p_namespace text, p_now timestamptz)
returns timestamptz
language plpgsql
stable
{{ template "indexed profile" }}
as $$
declare
	v_since timestamptz;
begin
	perform from pgqueue.lease l where l.namespace = p_namespace and l.closed_at is null and l.expires_at > p_now limit 1;
	if found then
		return null;
	end if;
	select min(l.expires_at) into v_since
	from pgqueue.lease l
	cross join lateral (
		select from pgqueue.task_live t
		where t.namespace = p_namespace and t.lease_id between l.id and l.id and t.status = 'RUNNING'
		order by t.lease_id
		limit 1
	) r
	where l.namespace = p_namespace and l.closed_at is null and l.expires_at <= p_now;
	return v_since;
end
$$;
