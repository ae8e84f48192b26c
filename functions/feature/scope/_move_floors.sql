-- Updates resource_state.floors during a claim, for resource keys that the caller has locked.
--
-- Every task that stops waiting for a key leaves a dead entry in task_wait_idx, in front of the tasks that still wait. While an old
-- snapshot exists, these entries cannot be removed. Floors let scans skip them. A floor is the due time at which to start scanning for the
-- waiting tasks of one key, queue and priority. If a key has floors, scans also skip the queues and priorities that have no floor.
--
-- The function moves a floor in two ways:
--   - If one of p_tasks is due before the floor, it lowers the floor to that due time. This happens if p_blocked is true, and also on every
--     fourth write of the key's state.
--   - On every fourth write, it computes a higher floor: the earliest due time among the waiting tasks and p_tasks, or one second ago if
--     there are no such tasks. This value is stored in next_due, and takes effect only four writes later.
--
-- Raising is delayed because a concurrent claim that cannot lock the key makes its tasks wait without lowering the floor. Until that claim
-- commits, this function cannot see that those tasks wait, so it could raise the floor past them and hide them from scans. If a task still
-- ends up below its floor, maintenance finds it, because _wake_step periodically searches without floors.
--
-- p_capacities: the keys' states, read before _save_holders incremented their write counters.
-- p_tasks: the tasks that the calling claim has picked.
-- p_blocked: whether the claim has made some of those tasks wait for a resource key.
create or replace function pgqueue._move_floors(
	p_namespace text, p_capacities pgqueue._room[], p_tasks pgqueue.claimed_task[], p_blocked boolean, p_now timestamptz)
returns void
language plpgsql
volatile
as $$
declare
	v_idle constant timestamptz := p_now - interval '1 second';
	v_keys text[];
	v_queues text[];
	v_priorities smallint[];
	v_dues timestamptz[];
begin
	select array_agg(a.key), array_agg(a.queue), array_agg(a.priority::smallint), array_agg(a.due)
	into v_keys, v_queues, v_priorities, v_dues
	from (
		select k.key, t.queue, t.priority, min(t.run_after) as due
		from unnest(p_tasks) t
		cross join lateral unnest(t.resource_keys) k (key)
		group by k.key, t.queue, t.priority
	) a;
	with moved as materialized (
		select s.row_id, array(
			select case when r.writes % 4 = 3
				then row(f.queue, f.priority, least(f.next_due, w.run_after),
					coalesce(least(f.claimed_due, w.run_after), v_idle))::pgqueue._wait_floor
				else row(f.queue, f.priority, f.due, f.next_due)::pgqueue._wait_floor end
			from (
				select o.queue, o.priority, min(o.due) as due, min(o.next_due) as next_due, min(o.claimed_due) as claimed_due
				from (
					select l.queue, l.priority, l.due, l.next_due, null as claimed_due from unnest(r.floors) l
					union all
					select a.queue, a.priority, a.due, a.due, a.due
					from unnest(v_keys, v_queues, v_priorities, v_dues) a (key, queue, priority, due)
					where a.key = r.key
				) o
				group by o.queue, o.priority
			) f
			left join lateral (
				select t.run_after
				from pgqueue.task_live t
				where r.writes % 4 = 3 and t.namespace = p_namespace and t.waits_for = pgqueue._key_wait(r.key) and t.queue = f.queue
					and t.priority = f.priority and t.run_after >= f.due
				order by t.run_after, t.id
				limit 1
			) w on true
			order by f.queue, f.priority desc) as floors
		from unnest(p_capacities) r
		cross join lateral (
			select o.ctid as row_id from pgqueue.resource_state o where o.namespace = p_namespace and o.key = r.key
			order by o.epoch desc limit 1
		) s
		where r.floors is not null and (p_blocked or r.writes % 4 = 3)
	)
	update pgqueue.resource_state s
	set floors = m.floors
	from moved m
	where s.namespace = p_namespace and s.ctid = m.row_id and s.floors <> m.floors;
end
$$;
