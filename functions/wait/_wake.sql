-- Makes the first tasks that wait for resource keys claimable, in each queue. The next claim decides whether they start. p_places: how many for each element
-- of p_keys; default 1. Locked rows are left to maintenance. Returns the queues to notify.
create or replace function pgqueue._wake(p_namespace text, p_keys text[], p_places integer[] default null)
returns setof text
language plpgsql
volatile
as $$
declare
	v_now timestamptz := pgqueue._now(); -- a volatile argument would keep the server from inlining _listened
	v_key record;
	v_queue text;
	v_first tid[];
begin
	for v_key in
		select w.waits_for, k.places
		from (select pgqueue._key_wait(n.key) as name, sum(coalesce(n.places, 1)) as places from unnest(p_keys, p_places) n (key, places) group by n.key) k
		cross join lateral (
			-- In an order that only task_wait_idx has: any other index is walked from its beginning.
			select t.waits_for from pgqueue.task_live t where t.namespace = p_namespace and t.waits_for = k.name order by t.queue, t.priority desc, t.run_after, t.id limit 1
		) w
		order by k.name
	loop
		v_queue := '';
		loop
			select t.queue into v_queue
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.waits_for = v_key.waits_for and t.queue > v_queue
			order by t.queue
			limit 1;
			exit when not found;
			v_first := array(
				select t.ctid
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.waits_for = v_key.waits_for and t.queue = v_queue and t.status = 'READY'
				order by t.priority desc, t.run_after, t.id
				limit v_key.places
				for no key update skip locked);
			update pgqueue.task_live t set claimable = pgqueue._claimable(t.status, null), waits_for = null where t.namespace = p_namespace and t.ctid = any (v_first);
			if found then
				return query select q from pgqueue._listened(p_namespace, v_queue, v_now) q;
			end if;
		end loop;
	end loop;
end
$$;
