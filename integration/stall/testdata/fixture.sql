create schema stall;

-- A session can move its own clock.
create or replace function pgqueue._now() returns timestamptz language sql volatile as $$
	select clock_timestamp() + coalesce(nullif(current_setting('stall.ahead', true), ''), '0')::interval
$$;

-- Reports a site if stall.site is *. If stall.site names the site, it waits there once, until the rival releases the advisory lock.
create function stall.pause(p_namespace text, p_site text) returns text language plpgsql stable set lock_timeout = 0 as $$
begin
	if current_setting('stall.site', true) = '*' then
		raise notice 'site %', p_site;
	elsif current_setting('stall.site', true) = p_site then
		perform set_config('stall.site', '', false), pg_advisory_lock(1), pg_advisory_unlock(1);
	end if;
	return p_namespace;
end
$$;

-- Makes each statement that locks rows a site. Its namespace condition calls stall.pause, after its snapshot and before its first row.
do $$
declare
	v_function record;
	v_source text;
begin
	for v_function in
		select p.proname, p.prosrc, pg_get_functiondef(p.oid) as definition
		from pg_proc p
		where p.pronamespace = 'pgqueue'::regnamespace and p.prosrc ~ '\mfor (no key update|update|key share|share)\M'
	loop
		select string_agg(case when s.code ~ '\mfor (no key update|update|key share|share)\M'
			then regexp_replace(s.code, '\.namespace = ([pv]_\w+(\.namespace)?)',
				format('.namespace = (select stall.pause(\1, ''%s:%s''))', v_function.proname, s.number), 'g')
			else s.code end, ';' order by s.number)
		into v_source
		from string_to_table(regexp_replace(v_function.prosrc, '--[^\n]*', '', 'g'), ';') with ordinality s (code, number);
		execute replace(v_function.definition, v_function.prosrc, v_source);
	end loop;
end
$$;

-- Enqueues an item of enqueue_many, which may also have a group_id.
create function stall.add(ns text, item jsonb) returns uuid language sql as $$
	select r.task_id
	from pgqueue.enqueue_many(jsonb_build_array('{"task_name": "t", "queue": "shared"}' || (item - 'group_id')),
		group_id => (item ->> 'group_id')::uuid, namespace => ns) r
$$;

-- Enqueues a task in a queue of its own, and claims it.
create function stall.start(ns text, lease uuid, item jsonb) returns uuid language plpgsql as $$
declare
	queue text := gen_random_uuid();
begin
	perform stall.add(ns, jsonb_build_object('queue', queue) || item);
	return (select c.id from pgqueue.claim(lease, array[queue], namespace => ns) c);
end
$$;

-- Fills a namespace with work of every kind, as of ten minutes ago, and returns the names that scenarios use.
-- The stalled session owns "lease". A healthy worker owns "healthy", and "late" has expired but its worker is alive.
create function stall.fixture(ns text, tuned boolean) returns jsonb language plpgsql as $$
declare
	lease uuid;
	healthy uuid;
	late uuid;
	dead uuid;
	parent uuid;
	running uuid;
	running2 uuid;
	failed uuid;
	asleep uuid;
	signalled uuid;
	open_group uuid;
begin
	perform set_config('stall.ahead', '-10 minutes', true);
	lease := pgqueue.open_lease('stalled', '30 minutes', namespace => ns);
	healthy := pgqueue.open_lease('healthy', '30 days', namespace => ns);
	late := pgqueue.open_lease('late', '5 minutes', namespace => ns);
	dead := pgqueue.open_lease('dead', '5 minutes', namespace => ns);
	perform pgqueue.complete(stall.start(ns, healthy, '{}'), 1, namespace => ns);
	perform pgqueue.prune_step(ns), pgqueue.wake_step(ns);
	perform stall.start(ns, late, '{}'), stall.start(ns, dead, '{}'), stall.start(ns, lease, '{"metadata": "spare"}');

	-- Running tasks of both workers, each with a follower, a task that needs its resource key, and a group.
	parent := (pgqueue.open_group('{"task_name": "t", "queue": "shared", "active_key": "parent"}', ns)).task_id;
	running := stall.start(ns, lease, jsonb_build_object('active_key', 'mine', 'resource_keys', '["mine"]'::jsonb, 'group_id', parent));
	running2 := stall.start(ns, lease, '{}');
	perform stall.start(ns, healthy, jsonb_build_object('active_key', 'theirs', 'resource_keys', '["theirs"]'::jsonb, 'group_id', parent));
	perform pgqueue.seal_group(parent, namespace => ns);
	perform stall.add(ns, jsonb_build_object('active_key', k, 'on_duplicate', 'LATEST')),
		stall.add(ns, jsonb_build_object('resource_keys', jsonb_build_array(k), 'queue', 'blocked'))
	from unnest('{mine,theirs}'::text[]) k;
	perform pgqueue.declare_scope('rated', rate => 1, per => '1 minute', namespace => ns);
	perform stall.add(ns, '{"resource_keys": ["rated"], "queue": "blocked"}') from generate_series(1, 2);
	perform pgqueue.claim(healthy, '{blocked}', 10, namespace => ns);

	-- An open group whose members existed before they joined.
	open_group := (pgqueue.open_group('{"task_name": "t", "queue": "shared"}', ns)).task_id;
	perform stall.start(ns, healthy, '{"active_key": "reused"}'), stall.add(ns, '{"active_key": "held"}');
	perform stall.add(ns, jsonb_build_object('active_key', k, 'group_id', open_group)) from unnest('{reused,held}'::text[]) k;

	failed := stall.start(ns, healthy, '{"max_attempts": 1, "active_key": "failed"}');
	perform pgqueue.fail(failed, 1, 'boom', namespace => ns);
	asleep := stall.start(ns, healthy, '{}');
	perform pgqueue.await_signal(asleep, 1, 'go', '11 minutes', ns), pgqueue.snooze(asleep, 1, '1 minute', ns);
	signalled := stall.add(ns, '{}');
	perform pgqueue.send_signal('early', task_id => signalled, namespace => ns);

	perform stall.add(ns, '{"window_key": "expired", "window_length": "1 minute"}'),
		stall.add(ns, '{"window_key": "open", "window_length": "1 day"}'),
		stall.add(ns, '{"resource_keys": ["new"]}'), stall.add(ns, '{"queue": "spare"}'),
		stall.add(ns, '{"task_name": "declared", "payload": {"id": 1}}'),
		stall.add(ns, '{"queue": "fair"}');
	perform stall.add(ns, jsonb_build_object('queue', 'fair', 'fairness_key', k, 'delay', d))
	from unnest('{a,b}'::text[]) k, unnest('{0 seconds,1 minute}'::text[]) d;
	perform pgqueue.declare_task('declared', active_key_selector => '$.id', namespace => ns), pgqueue.pause_queue('paused', ns),
		pgqueue.declare_schedule('due', '{"task_name": "t", "queue": "shared"}', every => '9 minutes', namespace => ns),
		pgqueue.claim(healthy, '{idle}', 1, '11 minutes', ns);
	if tuned then
		perform pgqueue.set_fairness_weight('a', 2, ns), pgqueue.set_retention('0', task_name => 't', namespace => ns);
	end if;
	return jsonb_build_object('ns', ns, 'lease', lease, 'healthy', healthy, 'late', late, 'running', running, 'running2', running2,
		'ready', stall.add(ns, '{}'), 'failed', failed, 'asleep', asleep, 'group', open_group);
end
$$;
