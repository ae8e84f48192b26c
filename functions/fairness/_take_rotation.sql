-- Reserves the first free cursor of a queue until the transaction ends, and returns it. used_at is null for a new one.
--
-- Each cursor is a complete round robin, so shares add up however the claims are spread over them. The lock is advisory because skip locked can wait for
-- a row that is updated this often. Queues share 64 lock names, which bounds the locks of a claim from many queues.
create or replace function pgqueue._take_rotation(p_namespace text, p_queue text, p_priority integer, p_task_names text[])
returns pgqueue.rotation
language plpgsql
volatile
as $$
declare
	v_hash bigint := 0::bigint;
	v_slot integer := 0;
	v_cursor pgqueue.rotation;
begin
	while not pg_try_advisory_xact_lock(hashtextextended('pgqueue rotation ' || p_namespace, v_slot * 64 + (hashtext(p_queue) & 63))) loop
		v_slot := v_slot + 1;
	end loop;
	if p_task_names is not null then
		select coalesce(sum(hashtext(n)), 1) into v_hash from unnest(p_task_names) n;
	end if;
	if current_setting('citus.version', true) is not null then -- an advisory lock covers one node, so each node has its own cursors
		v_hash := v_hash + (extract(epoch from pg_postmaster_start_time()) * 1000000)::bigint;
	end if;
	select o.* into v_cursor
	from pgqueue.rotation o
	where o.namespace = p_namespace and o.queue = p_queue and o.priority = p_priority and o.task_names_hash = v_hash and o.slot = v_slot
	order by o.used_at desc
	limit 1;
	if not found then
		return row(p_namespace, p_queue, p_priority, v_hash, v_slot, null, 'u', 100, null, null, null, null, null)::pgqueue.rotation;
	elsif v_cursor.limited_task_id is not null then
		if (select t.waits_for from pgqueue.task_live t where t.namespace = p_namespace and t.id = v_cursor.limited_task_id limit 1) is not null then
			v_cursor.served := 100; -- the highest weight, so the turn is over
		end if;
	end if;
	return v_cursor;
end
$$;
