-- Who has the places of a resource key: the tasks that run, without those of p_asking. place: the key's row, null when it has none. first_id: the
-- task that is to start next, with its rank; null when any may. waiting: some task waits for the key.
create or replace function pgqueue._places(
	p_namespace text, p_key text, p_asking uuid[], p_now timestamptz,
	out place tid, out holders uuid[], out first_id uuid, out priority integer, out run_after timestamptz, out waiting boolean)
returns setof record
language sql
stable
parallel safe
as $$
select s.place, h.holders, f.id, f.priority, f.run_after, w.waits_for is not null
from (values (1)) one (row)
left join lateral (
	select o.ctid as place, o.holders, o.first_id, o.first_until from pgqueue.resource_key o where o.namespace = p_namespace and o.key = p_key limit 1
) s on true
cross join lateral (
	select array(
		select i.id
		from (select unnest(s.holders) except select unnest(p_asking)) i (id)
		cross join lateral (select t.status, t.resource_keys from pgqueue.task_live t where t.namespace = p_namespace and t.id = i.id limit 1) t
		where t.status = 'RUNNING' and p_key = any (t.resource_keys)) -- LATEST may have replaced the keys of an earlier holder
	offset 0 -- without it, the server would evaluate this at each place where it is used
) h (holders)
left join lateral (
	select t.id, t.priority::integer, t.run_after, t.status, t.resource_keys, t.waits_for from pgqueue.task_live t where t.namespace = p_namespace and t.id = s.first_id limit 1
) f on (f.status = 'READY' or f.id = any (p_asking)) and s.first_until > p_now
	-- It loses its precedence if it has since been delayed, or given other keys or dependencies.
	and f.run_after <= p_now and p_key = any (f.resource_keys) and pgqueue._is_wait(f.waits_for, 'key') is not false
left join lateral (
	select t.waits_for
	from pgqueue.task_live t
	where t.namespace = p_namespace and t.waits_for = pgqueue._key_wait(p_key)
	order by t.queue, t.priority desc, t.run_after, t.id -- no other index than task_wait_idx has this order
	limit 1
) w on true
$$;
