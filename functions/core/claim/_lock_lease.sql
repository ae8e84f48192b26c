-- Locks a claim's lease before it takes tasks of p_queue, and returns true. If the queue is paused, it locks nothing and returns false.
-- FOR KEY SHARE keeps reap_lost and close_lease from closing the lease before the claim commits, but does not block a renewal.
create or replace function pgqueue._lock_lease(p_namespace text, p_lease_id uuid, p_queue text, p_now timestamptz)
returns boolean
language plpgsql
volatile
as $$
begin
	-- Both rows are updated often. A backward index scan usually reaches the live version before the dead ones.
	perform from pgqueue.lease l
	where l.namespace = p_namespace and l.id between p_lease_id and p_lease_id and l.expires_at > p_now
		and (select q.paused_at from pgqueue.queue q where q.namespace = p_namespace and q.name between p_queue and p_queue
			order by q.name desc limit 1) is null
	order by l.id desc
	limit 1
	for key share;
	if found then
		return true;
	end if;
	perform from pgqueue.lease l
	where l.namespace = p_namespace and l.id between p_lease_id and p_lease_id and l.expires_at > p_now
	order by l.id desc
	limit 1;
	if not found then
		perform pgqueue._reject_lease(p_lease_id);
	end if;
	return false;
end
$$;
