-- Replaces the waiter and the watch of some peers in a queue. It removes a waiter without a lease, a watch that records nothing, and what
-- other peers have left behind. Returns false, without waiting, if another transaction has locked the queue's row or has changed either.
-- p_paced: whether the new waiter is paced.
create or replace function pgqueue._set_waiter(
	p_namespace text, p_queue text, p_peer_key bigint, p_old pgqueue._waiter, p_new pgqueue._waiter, p_old_watch pgqueue._watch,
	p_new_watch pgqueue._watch, p_now timestamptz, p_paced boolean default false)
returns boolean
language plpgsql
volatile
as $$
declare
	v_row record;
	v_waiters pgqueue._waiter[] := case when p_new.lease_id is not null then array[p_new] end;
	v_watches pgqueue._watch[] := case when p_new_watch.open or p_new_watch.absent is not null then array[p_new_watch] end;
	v_paced_peers bigint[] := case when p_paced then array[p_peer_key] end;
	v_replaced uuid;
	v_watch pgqueue._watch;
	w pgqueue._waiter;
begin
	if p_old.lease_id is null then
		perform pgqueue._add_queue(p_namespace, p_queue);
	end if;
	select q.ctid as row_id, q.waiters, q.watches, q.paced_peers into v_row
	from pgqueue.queue q
	where q.namespace = p_namespace and q.name between p_queue and p_queue and pgqueue._lockable(q.xmin, q.xmax, q.tableoid, q.ctid)
	order by q.name desc
	limit 1
	for no key update skip locked;
	if not found then
		return false;
	end if;
	foreach w in array coalesce(v_row.waiters, '{}') loop
		if w.peer_key = p_peer_key then
			v_replaced := w.lease_id;
		elsif w.until > p_now then
			v_waiters := v_waiters || w;
			if w.peer_key = any (v_row.paced_peers) then
				v_paced_peers := v_paced_peers || w.peer_key;
			end if;
		end if;
	end loop;
	if v_replaced is distinct from p_old.lease_id or pgqueue._watch_of(v_row.watches, p_peer_key) is distinct from p_old_watch then
		return false;
	end if;
	foreach v_watch in array coalesce(v_row.watches, '{}') loop
		if v_watch.peer_key <> p_peer_key and ((pgqueue._waiter_of(v_waiters, v_watch.peer_key)).lease_id is not null
			or v_watch.absent is not null and v_watch.since > p_now - interval '1 hour') then
			v_watches := v_watches || v_watch;
		end if;
	end loop;
	update pgqueue.queue q set waiters = v_waiters, watches = v_watches, paced_peers = v_paced_peers
	where q.namespace = p_namespace and q.ctid = v_row.row_id;
	return true;
end
$$;
