-- Enqueues n items. In the template, # stands for the item's number.
create function scenario.add_many(ns text, n integer, template jsonb, group_id uuid default null) returns uuid[] language sql as $$
	select array_agg(r.task_id order by r.ordinal)
	from pgqueue.enqueue_many((
		select jsonb_agg(replace(('{"task_name": "bulk"}' || template)::text, '#', i::text)::jsonb order by i) from generate_series(1, n) i),
		group_id => group_id, namespace => ns) r
$$;

-- Adds n tasks of each kind, and n of what belongs to them, to the namespace of a fixture.
-- None of them is due for maintenance, and no scenario is about them.
create function scenario.fill(ns text, n integer) returns void language plpgsql as $$
declare
	ones constant integer[] := array_fill(1, array[n]);
	lease uuid;
	parent uuid;
	ids uuid[];
begin
	perform set_config('scenario.ahead', '-9 minutes', true);
	lease := pgqueue.open_lease('bulk', '30 days', namespace => ns);

	-- Archived tasks with errors and open windows.
	ids := scenario.add_many(ns, n,
		'{"queue": "past", "max_attempts": 1, "active_key": "past#", "window_key": "past#", "window_length": "# hours"}');
	perform pgqueue.claim(lease, '{past}', n, namespace => ns);
	perform pgqueue.fail_many(ids, ones, array_fill('boom'::text, array[n]), namespace => ns);
	for i in 1..3 loop
		perform set_config('scenario.ahead', format('-%s minutes', 9 - i), true);
		perform pgqueue.archive_step(ns);
	end loop;

	-- Running members of a group, with resource keys, steps, signals and followers.
	parent := (pgqueue.open_group('{"task_name": "bulk", "queue": "busy"}', ns)).task_id;
	perform pgqueue.declare_scope('bulk' || i, 1, 10, '1 day', ns) from generate_series(1, n) i;
	ids := scenario.add_many(ns, n, '{"queue": "busy", "active_key": "busy#", "resource_keys": ["bulk#"]}', parent);
	perform pgqueue.claim(lease, '{busy}', n, namespace => ns);
	perform pgqueue.save_step(id, 1, 'step', namespace => ns) from unnest(ids) id;
	insert into pgqueue.signal (namespace, task_id, generation, name, bytes, sent_at)
	select ns, t.id, coalesce(t.generation, t.id), 'bulk', 0, pgqueue._now() from pgqueue.task_live t where t.id = any (ids);

	-- Tasks that are blocked, due or scheduled, behind those of the fixture.
	perform scenario.add_many(ns, n, '{"queue": "busy", "resource_keys": ["bulk#"]}');
	perform pgqueue.claim(lease, '{busy}', n, namespace => ns);
	perform scenario.add_many(ns, n, '{"queue": "shared", "expires_after": "30 days"}');
	perform scenario.add_many(ns, n, '{"queue": "fair", "fairness_key": "bulk#", "sequence_key": "bulk#", "delay": "1 day"}');

	-- A bulk action. The limits above have an audit entry each.
	perform pgqueue._audit(ns, 'run_now', null, ids);

	-- Settings, and the leases of past workers. Copies of a row are much quicker to make than calls.
	insert into pgqueue.lease (namespace, id, worker, length, opened_at, renewed_at, closed_at)
	select ns, gen_random_uuid(), 'past', '1 minute', pgqueue._now(), pgqueue._now(), pgqueue._now() from generate_series(1, n);
	insert into pgqueue.queue (namespace, name) select ns, 'bulk' || i from generate_series(1, n) i;
	insert into pgqueue.fairness_weight (namespace, key, weight) select 'other', 'bulk' || i, 2 from generate_series(1, n) i;
	insert into pgqueue.declaration (namespace, name, kind, release, history)
	select ns, 'bulk' || i, 'scope', 1, '{"1": {}}' from generate_series(1, n) i;
	insert into pgqueue.declaration_change select ns, 'type bulk' || i, now() - i * interval '1 second' from generate_series(1, n) i;
	insert into pgqueue.failed_key select ns, gen_random_uuid(), gen_random_uuid(), pgqueue._now() from generate_series(1, n);
	insert into pgqueue.task_copy select ns, id, '', gen_random_uuid(), pgqueue._now() from unnest(ids) id;
	insert into pgqueue.task_type
	select c.*
	from pgqueue.task_type t, generate_series(1, n) i, jsonb_populate_record(t, jsonb_build_object('name', 'bulk' || i)) c
	where t.namespace = ns and t.name = 'declared';
	insert into pgqueue.schedule
	select c.*
	from pgqueue.schedule s, generate_series(1, n) i,
		jsonb_populate_record(s, jsonb_build_object('name', 'bulk' || i, 'next_at', now() + '1 day', 'due_at', now() + '1 day')) c
	where s.namespace = ns and s.name = 'due';
end
$$;
