-- Registers an idle worker for notifications on p_queues, in the table pgqueue.queue. The registration lasts for p_wait_for. An enqueue
-- notifies the workers if its task is due before the registration ends. To limit writes, a queue's registration is renewed only after a
-- sixth of p_wait_for has passed. A queue whose row is locked is skipped, on the assumption that another worker is registering for it. For
-- p_ranges, see _next_due.
--
-- Returns the queues that the caller must notify: those whose registration was renewed and that have a task that becomes due within
-- p_wait_for. If that task is due after the end of the previous registration, its enqueue sent no notification. Idle workers need a
-- notification in order to set a timer for the task's due time.
--
-- A renewal misses such a task if the enqueue has not committed yet. However, an idle worker polls three times per p_wait_for, and each
-- poll renews the registration. The next renewal thus comes before the previous registration would have ended, and can still find the task
-- before it is due.
create or replace function pgqueue._register_waiter(p_namespace text, p_queues text[], p_wait_for interval, p_ranges pgqueue._claim_range[])
returns setof text
language plpgsql
volatile
as $$
declare
	v_now timestamptz := pgqueue._now();
	v_until timestamptz := pgqueue._add_delay(v_now, p_wait_for);
	v_queue text;
	v_registered boolean;
begin
	foreach v_queue in array p_queues loop
		select q.waiting_until > v_until - (v_until - v_now) / 6 into v_registered
		from pgqueue.queue q
		where q.namespace = p_namespace and q.name between v_queue and v_queue
		order by q.name desc
		limit 1;
		continue when v_registered;
		if not found then
			perform pgqueue._add_queue(p_namespace, v_queue);
		end if;
		with free as materialized (
			select q.ctid as row_id
			from pgqueue.queue q
			where q.namespace = p_namespace and q.name between v_queue and v_queue and pgqueue._lockable(q.xmin, q.xmax, q.tableoid, q.ctid)
			order by q.name desc
			limit 1
			for no key update skip locked
		)
		update pgqueue.queue q
		set idle_until = greatest(q.idle_until, v_until), waiting_until = greatest(q.idle_until, v_until)
		from free f
		where q.namespace = p_namespace and q.ctid = f.row_id;
		continue when not found;
		if pgqueue._next_due(p_namespace, array[v_queue], null, v_now, p_ranges) <= v_until then
			return next v_queue;
		end if;
	end loop;
end
$$;
