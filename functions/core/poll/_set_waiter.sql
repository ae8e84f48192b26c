-- Replaces p_old, the waiter of some peers in a queue, with p_new, or removes it if p_new has no lease. Waiters whose time is over are
-- removed too. Returns false, without waiting, if another transaction has locked the queue's row or has changed that waiter.
create or replace function pgqueue._set_waiter(
	p_namespace text, p_queue text, p_old pgqueue._waiter, p_new pgqueue._waiter, p_now timestamptz)
returns boolean
language plpgsql
volatile
as $$
declare
	v_row_id tid;
	v_before pgqueue._waiter[];
	v_after pgqueue._waiter[] := case when p_new.lease_id is not null then array[p_new] end;
	v_replaced uuid;
	w pgqueue._waiter;
begin
	if p_old.lease_id is null then
		perform pgqueue._add_queue(p_namespace, p_queue);
	end if;
	select q.ctid, q.waiters into v_row_id, v_before
	from pgqueue.queue q
	where q.namespace = p_namespace and q.name between p_queue and p_queue and pgqueue._lockable(q.xmin, q.xmax, q.tableoid, q.ctid)
	order by q.name desc
	limit 1
	for no key update skip locked;
	foreach w in array coalesce(v_before, '{}') loop
		if w.peer_key = p_new.peer_key then
			v_replaced := w.lease_id;
		elsif w.until > p_now then
			v_after := v_after || w;
		end if;
	end loop;
	if v_row_id is null or v_replaced is distinct from p_old.lease_id then
		return false;
	end if;
	update pgqueue.queue q set waiters = v_after where q.namespace = p_namespace and q.ctid = v_row_id;
	return true;
end
$$;
