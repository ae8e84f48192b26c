-- Keeps a worker from being the only one that is woken for a queue in which it has no free slot after the claim p_claim. Such a worker is a
-- peer only of those that have the same full queues (see core/poll/README.md). The function gives up its turns among any other
-- peers, and returns the claim with the new peer_key and without the full queues. p_routine: as in poll.
create or replace function pgqueue._leave_full_queues(p_claim pgqueue._claiming, p_queue_slots jsonb, p_routine boolean)
returns pgqueue._claiming
language plpgsql
volatile
as $$
declare
	c alias for p_claim;
	v_namespace constant text := c.namespace;
	v_usual_key constant bigint := pgqueue._peer_key(c.queues, coalesce(c.lease_names, c.task_names), c.batch_names);
	-- An idle worker's periodic poll must still find out that the waiter of its former peers has missed the task.
	v_routine constant boolean := p_routine and c.poll_state = 'waiting';
	v_key bigint;
	v_key_before bigint; -- of the peers that could have taken what this claim took
	v_former_keys bigint[] := array_remove(array[c.peer_key], null);
	v_full text[];
	v_queue text;
	v_waiters pgqueue._waiter[];
	w pgqueue._waiter;
	v_left record;
begin
	select array_agg(s.key order by s.key), v_usual_key # coalesce(bit_xor(hashtextextended(s.key, 0)), 0),
		v_usual_key # coalesce(bit_xor(hashtextextended(s.key, 0)) filter (where s.value::integer = 0), 0)
	into v_full, v_key, v_key_before
	from jsonb_each(p_queue_slots) s
	where s.value::integer <= (
		select least(count(*), case when c.together then 1 end) from unnest(c.tasks) t where t.queue = s.key);

	-- Paced peers have a turn only in the first queue that is not full for them.
	for v_queue in
		select o.name from (select q, row_number() over (order by q collate "C") from unnest(c.queues) q) o (name, place)
		where o.name = any (v_full) or o.name = '*' and v_full is not null
			or o.place <= (select count(*) + 1 from jsonb_object_keys(p_queue_slots))
	loop
		select q.waiters into v_waiters from pgqueue.queue q where q.namespace = v_namespace and q.name between v_queue and v_queue
		order by q.name desc limit 1;
		foreach w in array coalesce(v_waiters, '{}') loop
			if w.lease_id = c.lease_id then
				-- It can still have a turn among former peers, if the row was locked or one of them passed it on as it left.
				v_former_keys := array_remove(v_former_keys, w.peer_key) || w.peer_key;
			end if;
		end loop;
	end loop;

	foreach c.peer_key in array array_remove(v_former_keys, v_key) loop
		c := pgqueue._check_every_queue(c);
		v_left := pgqueue._update_waiters(c, 'away', null, v_routine and c.peer_key = v_key_before);
		c.notify := c.notify || v_left.notify;
		c.next_poll := least(c.next_poll, v_left.next_poll); -- it keeps a turn whose row is locked
	end loop;
	c.peer_key := v_key;
	foreach v_queue in array coalesce(v_full, '{}') loop
		c.queues := array_remove(c.queues, v_queue);
		c.served := array_remove(c.served, v_queue);
	end loop;
	return c;
end
$$;
