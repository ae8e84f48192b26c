-- Returns the rows of up to 1000 blocked tasks that the sweep takes out of the wait lists of p_capacities, because claims have stopped
-- reaching their key's limit; null if there are none. Each group of a list (see _wait_groups) gets the same share.
--
-- A list with several lanes keeps fairness keys from taking turns, so it is emptied as soon as the key has been below its limit for a
-- second. A list with one lane delays no task, because its woken tasks are the ones that claims would take first. It stays for a minute, or
-- for the period of the key's rate, so that a key which reaches its limit now and then does not have its backlog rewritten each time. For
-- the same reason, a group's share starts at the key's free slots and grows tenfold every second.
create or replace function pgqueue._tasks_to_requeue(p_namespace text, p_capacities pgqueue._key_capacity[], p_now timestamptz)
returns tid[]
language plpgsql
stable
as $$
declare
	v_keys text[];
	v_lists pgqueue._wait_list[];
	v_groups record;
	v_shares integer[];
	v_rows tid[];
begin
	select array_agg(r.key), array_agg(l) into v_keys, v_lists
	from unnest(p_capacities) r cross join lateral unnest(r.wait_lists) l
	where {{ template "is below its limit" "r" }} and r.opens_at is null;
	if v_keys is null then
		return null;
	end if;
	v_groups := pgqueue._wait_groups(p_namespace, v_keys, v_lists, null);
	select array_agg(case when g.requeued then ceil(least(1000.0 / g.groups, g.free * 10 ^ least(g.seconds - 1, 3)))::integer else 0 end
		order by g.ordinality)
	into v_shares
	from (
		select e.*, count(*) filter (where e.requeued) over () as groups
		from (
			select l.ordinality, r.free, date_part('epoch', p_now - r.below_limit_since) as seconds,
				min(l.lane) over list <> max(l.lane) over list
					or p_now - r.below_limit_since >= greatest(r.per, interval '1 minute') as requeued
			from rows from (unnest(v_groups.keys), unnest(v_groups.lanes), unnest(v_groups.lists)) with ordinality l (key, lane)
			join unnest(p_capacities) r on r.key = l.key
			window list as (partition by l.key, l.queue, l.priority)
		) e
	) g;
	select array_agg(f.row_id) into v_rows
	from (
		select n.row_id
		from rows from (unnest(v_groups.keys), unnest(v_groups.names), unnest(v_groups.lanes), unnest(v_shares), unnest(v_groups.lists))
			l (key, name, lane, share)
		cross join lateral (
			select t.ctid as row_id, t.run_after, t.id, row_number() over (order by t.run_after, t.id rows unbounded preceding) as number
			from pgqueue.task_live t
			where {{ template "in wait groups" }}
				and t.name = l.name and t.lane = l.lane and not t.claimable
			order by t.run_after, t.id limit l.share
		) n
		where l.share > 0
		order by n.number, n.run_after, n.id
		limit 1000
	) f;
	return v_rows;
end
$$;
