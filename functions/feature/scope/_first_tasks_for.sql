-- Part of _tasks_for_other_workers. Finds the first tasks that one kind of worker takes, in the wait lists of each pair of an element of
-- p_keys and of p_queues. The next four arguments describe those workers. It skips other types by the index, and at most 10,000 tasks of a
-- group (see _wait_groups) for other reasons.
--
-- tasks: in the order of _wait_list_heads, as many as each key's free capacity may allow, but at most p_limit.
-- backlogs: the keys that block further tasks for these workers.
create or replace function pgqueue._first_tasks_for(
	p_namespace text, p_capacities pgqueue._key_capacity[], p_keys text[], p_queues text[],
	p_task_names text[], p_batch_names text[], p_batch text, p_suspects boolean, p_limit integer, p_now timestamptz,
	out tasks pgqueue._candidate[], out backlogs text[])
returns record
language plpgsql
stable
as $$
declare
	v_keys text[];
	v_lists pgqueue._wait_list[];
	v_groups record;
	v_wanted integer[];
begin
	select array_agg(r.key), array_agg(l) into v_keys, v_lists
	from unnest(p_capacities) r cross join lateral unnest(r.wait_lists) l
	where (r.key, l.queue) in (select * from unnest(p_keys, p_queues));
	v_groups := pgqueue._wait_groups(p_namespace, v_keys, v_lists, case when p_batch is null then p_task_names else array[p_batch] end);
	if v_groups.keys is null then
		return;
	end if;
	v_wanted := array(
		select least(r.free, p_limit)
		from unnest(v_groups.keys) with ordinality g (key) join unnest(p_capacities) r on r.key = g.key
		order by g.ordinality);
	select array_agg({{ template "candidate" "false" }} order by t.queue, t.priority desc, t.run_after, t.id)
			filter (where t.number <= t.wanted),
		array_agg(distinct t.key) filter (where t.number > t.wanted and not t.claimable)
	into tasks, backlogs
	from (
		select n.*, l.key, l.wanted, row_number() over (partition by l.key, n.queue order by n.priority desc, n.run_after, n.id) as number
		from rows from (unnest(v_groups.keys), unnest(v_groups.names), unnest(v_groups.lanes), unnest(v_wanted), unnest(v_groups.lists))
			l (key, name, lane, wanted)
		cross join (select p_task_names, p_batch_names, p_batch, p_suspects) f (names, batch_names, batch, suspects)
		cross join lateral (
			select t.*
			from (
				select {{ template "candidate columns" }}, t.crash_limit is not null as suspect
				from pgqueue.task_live t
				where {{ template "in wait groups" }}
					and t.name = l.name and t.lane = l.lane and (t.name = any (p_batch_names) and p_batch is null) is not true
				order by t.run_after, t.id limit 10000
			) t
			where {{ template "takes" }} and not pgqueue._past_expiry(t.expires_at, p_now)
			limit 1 + least(l.wanted, 10000 / cardinality(v_wanted))
		) n
	) t;
end
$$;
