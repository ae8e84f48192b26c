-- Costs, release numbers, shared keys, logs and encoded payloads, as schema 35 and later can store them.
select pgqueue.open_lease('old', '1 hour') as lease \gset

-- A running task that has been charged, and one that waits for the rate.
select pgqueue.declare_scope('llm', rate => 1000, per => '1 hour');
select pgqueue.enqueue('summarize', queue => 'cost', resource_keys => '{llm}', resource_costs => '{"llm": 600}') from generate_series(1, 2);
select pgqueue.claim(:'lease', queues => '{cost}', max_tasks => 2);

select pgqueue.declare_task('thumbnail', queue => 'first', release => 1);
select pgqueue.declare_task('thumbnail', queue => 'second', release => 2);

-- The declaration of release 1 keeps the limits that it omits, and resets the rest.
select pgqueue.declare_task('report', queue => 'first', keep_limits => true, release => 1);
select pgqueue.declare_task('report', priority => 5, resource_keys => '{db}', expires_after => '1 hour', release => 2);

select pgqueue.enqueue('process_order', active_key => 'order:42');
select pgqueue.share_keys('fulfill_order', former_name => 'process_order');

select pgqueue.enqueue('invoice', queue => 'log', max_attempts => 1);
select pgqueue.fail(id, lease_number, 'broken', log => '"last line"') from pgqueue.claim(:'lease', queues => '{log}');

-- A payload that needs the codec key k1, and a lease that has the key.
select pgqueue.enqueue('secret', queue => 'codec', payload => jsonb_build_object(
	'$pgqueue', 'v1:' || left(encode(sha256('k1:ab'), 'hex'), 16), 'key', 'k1', 'digest', 'ab', 'data', 'AA=='));
select pgqueue.open_lease('with key', '1 hour', codec_keys => '{k1}');

set client_min_messages = error; -- 0.46 warns of this declaration
select pgqueue.declare_task('hourly', queue => 'hourly', backoff => '1 day', max_backoff => '1 hour');
reset client_min_messages;
