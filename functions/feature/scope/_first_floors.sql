-- Computes the initial floors of a resource key. A floor is the due time at which to start scanning task_wait_idx for the key's waiting
-- tasks of one queue and priority (see _move_floors). Initially, it is the earliest due time of those tasks. This function is slow while an
-- old snapshot prevents vacuuming, because it reads all of the key's dead entries in that index.
create or replace function pgqueue._first_floors(p_namespace text, p_key text)
returns pgqueue._wait_floor[]
language plpgsql
stable
as $$
declare
	v_reason constant text := pgqueue._key_wait(p_key);
	v_queue text := '';
	v_priority smallint;
	v_due timestamptz;
	v_floors pgqueue._wait_floor[] := array[]::pgqueue._wait_floor[];
begin
	loop
		select t.queue, t.priority, t.run_after into v_queue, v_priority, v_due
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.waits_for = v_reason and t.queue > v_queue
		order by t.queue, t.priority desc, t.run_after, t.id
		limit 1;
		exit when not found;
		while found loop
			v_floors := v_floors || row(v_queue, v_priority, v_due, v_due)::pgqueue._wait_floor;
			select t.priority, t.run_after into v_priority, v_due
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.waits_for = v_reason and t.queue = v_queue and t.priority < v_priority
			order by t.priority desc, t.run_after, t.id
			limit 1;
		end loop;
	end loop;
	return v_floors;
end
$$;
