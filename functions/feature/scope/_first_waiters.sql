-- For each resource key in p_capacities, finds the tasks of p_queue that are first in line for that key, up to the key's number of free
-- slots. The output arrays have one element per task. They are ordered by key, then by descending priority, then by due time.
-- key_indexes: the index of the task's key in p_capacities.
-- priorities, dues, ids: the task's priority, run_after and ID.
create or replace function pgqueue._first_waiters(
	p_namespace text, p_queue text, p_capacities pgqueue._room[],
	out key_indexes integer[], out priorities integer[], out dues timestamptz[], out ids uuid[])
returns record
language plpgsql
stable
as $$
declare
	v_now constant timestamptz := pgqueue._now();
begin
	select array_agg(r.ordinality::integer), array_agg(w.priority::integer), array_agg(w.run_after), array_agg(w.id)
	into key_indexes, priorities, dues, ids
	from unnest(p_capacities) with ordinality r
	cross join lateral (
		(select t.priority, t.run_after, t.id
		from pgqueue.task_live t
		where r.floors is null and t.namespace = p_namespace and t.waits_for = pgqueue._key_wait(r.key) and t.queue = p_queue
			and t.status = 'READY' and not pgqueue._just_expired(t.expires_at, v_now)
		order by t.priority desc, t.run_after, t.id
		limit r.free)
		union all
		(select t.priority, t.run_after, t.id
		from unnest(r.floors) f
		cross join lateral (
			select o.priority, o.run_after, o.id
			from pgqueue.task_live o
			where o.namespace = p_namespace and o.waits_for = pgqueue._key_wait(r.key) and o.queue = f.queue and o.priority = f.priority
				and o.run_after >= f.due and o.status = 'READY' and not pgqueue._just_expired(o.expires_at, v_now)
			order by o.run_after, o.id
			limit r.free
		) t
		where f.queue = p_queue
		order by t.priority desc, t.run_after, t.id
		limit r.free)
	) w
	where r.waiting and r.free > 0;
end
$$;
