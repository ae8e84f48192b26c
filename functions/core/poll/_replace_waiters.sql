{{- $upToDate := "w.lease_id = p_waiter.lease_id and not w.polling and w.until - p_claim.now > p_waiter.until - w.until" -}}
-- Makes p_waiter the waiter of the claim's peers in each of p_queues. Null leaves the turns vacant. Returns false if a row was locked.
create or replace function pgqueue._replace_waiters(p_claim pgqueue._claiming, p_queues text[], p_waiter pgqueue._waiter)
returns boolean
language plpgsql
volatile
as $$
declare
	v_namespace constant text := p_claim.namespace;
	v_queue text;
	v_row record;
	w pgqueue._waiter;
	v_watch pgqueue._watch;
	v_all boolean := true;
begin
	foreach v_queue in array coalesce(p_queues, '{}') loop
		select q.waiters, q.watches into v_row
		from pgqueue.queue q where q.namespace = v_namespace and q.name between v_queue and v_queue
		order by q.name desc limit 1;
		w := pgqueue._waiter_of(v_row.waiters, p_claim.peer_key);
		continue when {{ $upToDate }};
		v_watch := pgqueue._watch_of(v_row.watches, p_claim.peer_key);
		v_all := pgqueue._set_waiter(v_namespace, v_queue, p_claim.peer_key, w, p_waiter, v_watch, v_watch, p_claim.now) and v_all;
	end loop;
	return v_all;
end
$$;
