-- Data of every kind that all releases can store.
select pgqueue.declare_task('typed', queue => 'paused', backoff => '1.5 seconds', max_backoff => '2 days', timeout => '1 minute', lease => '2 minutes',
	window_key_selector => '$.id', window_length => '3 days');
select pgqueue.pause_queue('paused');
select pgqueue.enqueue('typed', '{"id": "a"}');
select pgqueue.enqueue_unique('derived', '[1]', delay => '1 day', namespace => 'b');
select pgqueue.enqueue(q, to_jsonb(q), queue => q, active_key => q, window_key => q, window_length => '1 day', max_attempts => 1,
	resource_keys => array[q], metadata => '{"a": 1}')
from unnest('{ready,running,successful,failed,lost,discarded}'::text[]) q;
select pgqueue.open_lease('alive', '1 hour'), pgqueue.open_lease('dead', '1 hour');
select pgqueue.claim(id, queues => '{running,successful,failed}', max_tasks => 3) from pgqueue.lease where worker = 'alive';
select pgqueue.claim(id, queues => '{lost}') from pgqueue.lease where worker = 'dead';
select pgqueue.complete(id, lease_number, result => '42') from pgqueue.task where name = 'successful';
select pgqueue.fail(id, lease_number, 'broken', error_trace => 'line 1') from pgqueue.task where name = 'failed';
select pgqueue.discard(id) from pgqueue.task where name = 'discarded';
update pgqueue.lease set expires_at = now() - interval '1 minute' where worker = 'dead';
select pgqueue.reap_lost();
