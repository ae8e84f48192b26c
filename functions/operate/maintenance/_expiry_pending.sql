-- The idle test of _sweep_expiry: whether a task is past its expiry.
create or replace function pgqueue._expiry_pending(p_namespace text, p_now timestamptz)
returns boolean
language plpgsql
stable
as $$
begin
	perform from pgqueue.task_live t where t.namespace = p_namespace and t.expires_at <= p_now and t.lease_id is null
	order by t.lease_id, t.expires_at limit 1;
	return found;
end
$$;
