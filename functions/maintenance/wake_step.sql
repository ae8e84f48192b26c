create or replace function pgqueue.wake_step(
	namespace text default null)
returns interval
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set enable_hashjoin = off
set enable_mergejoin = off
as $$
declare
	v_namespace text := pgqueue._authorized('wake_step', wake_step.namespace);
	v_now timestamptz := pgqueue._now();
	v_chore pgqueue.chore := pgqueue._take_chore(v_namespace, 'wake', v_now);
	v_keys text[];
	v_free text[];
	v_opens_at timestamptz;
	v_next interval := interval '1 second';
	v_followers record;
	v_groups record;
begin
	if v_chore.name is null then
		-- Another session does it, or has just done it.
		select greatest(c.due_at - v_now, interval '0.1 seconds') into v_next
		from pgqueue.chore c
		where c.namespace = v_namespace and c.name = 'wake' and exists (select from pgqueue.task t where t.namespace = v_namespace and t.waits_for is not null and t.status = 'READY');
		return coalesce(v_next, interval '1 second');
	end if;
	v_followers := pgqueue._end_superseded(v_namespace, v_now);
	v_groups := pgqueue._sweep_groups(v_namespace, v_chore.group_position);
	perform pgqueue._notify(v_namespace, q) from unnest(v_followers.woken || v_groups.woken) q;
	-- However many keys there are, a step looks at 1000, and the next one goes on there.
	v_keys := array(select k from pgqueue._waiting_keys(v_namespace, v_chore.position, 1000) k);
	if v_keys <> '{}' then
		select array_agg('key ' || r.key) filter (where g is not null), min(r.opens_at) into v_free, v_opens_at
		from unnest(v_keys) k
		cross join lateral pgqueue._room(v_namespace, k, '{}', v_now) r
		left join lateral generate_series(1, r.free) g on true;
		perform pgqueue._notify(v_namespace, q) from (select distinct w from pgqueue._wake(v_namespace, v_free) w) q (q);
		-- Where it found some, claims and outcomes are meeting at these keys, and may miss each other again.
		v_next := least(case when cardinality(v_keys) = 1000 then interval '0.5 seconds' when v_free is not null then interval '0.1 seconds' else v_next end,
			v_opens_at - v_now);
	end if;
	if v_followers.freed then
		v_next := least(v_next, interval '0.1 seconds');
	end if;
	v_chore.position := v_keys[1000];
	update pgqueue.chore c
	set position = v_chore.position, group_position = v_groups.last_group, due_at = v_now + v_next
	where c.namespace = v_namespace and c.name = v_chore.name;
	return v_next;
end
$$;
comment on function pgqueue.wake_step is
'Lets tasks that wait for a resource key be claimed when the key has room again. The outcome of one task wakes the next by itself. This finds what no outcome tells: a rate allows the next start, a closed key opens, a capacity was raised, a task was deleted by hand.
Go workers call it all the time. Where none works in the namespace, call it once a second. Returns how long to wait before the next call: a second where nothing can go on sooner. One session at a time does the work in a namespace; for others it returns at once. namespace: default ''default''.';
