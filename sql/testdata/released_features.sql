-- Unfinished work of features, as schema 26 and later can store it. A task's queue is named after its feature.
select pgqueue.open_lease('old', '1 hour') as lease \gset

-- A halted sequence.
select pgqueue.enqueue('event', to_jsonb(n), queue => 'sequence', sequence_key => 'customer:1', max_attempts => 1) from generate_series(1, 3) n;
select pgqueue.fail(id, lease_number, 'broken') from pgqueue.claim(:'lease', queues => '{sequence}');

select pgqueue.enqueue('code', queue => 'expiry', expires_after => '1 day');

-- A task that a claim has set aside because its type is paused.
select pgqueue.enqueue('report', queue => 'pause');
select pgqueue.pause_tasks(task_name => 'report');
select pgqueue.claim(:'lease', queues => '{pause}');

-- A parent that is suspended until its child ends.
select pgqueue.enqueue('album', queue => 'parent');
select id, lease_number from pgqueue.claim(:'lease', queues => '{parent}') \gset
select from pgqueue.spawn_children(:'id', :lease_number, 'resize', '[{"task_name": "resize", "queue": "child"}]');
select pgqueue.await_children(:'id', :lease_number, 'resized', 'resize', timeout => '1 day');
select pgqueue.snooze(:'id', :lease_number, '1 day');

-- A failure task that has not run yet.
select pgqueue.declare_task('refund', queue => 'failure');
select pgqueue.declare_task('order', queue => 'order', on_failure => 'refund');
select pgqueue.enqueue('order', max_attempts => 1);
select id, lease_number from pgqueue.claim(:'lease', queues => '{order}') \gset
select pgqueue.save_step(:'id', :lease_number, 'charge', '"ch_1"');
select pgqueue.fail(:'id', :lease_number, 'out of stock');

-- A task that waits for a resource key.
select pgqueue.declare_scope('printer', capacity => 1);
select pgqueue.enqueue('print', queue => 'scope', resource_keys => '{printer}') from generate_series(1, 2);
select pgqueue.claim(:'lease', queues => '{scope}', max_tasks => 2);

-- The cursors of maintenance.
select pgqueue.wake_step(), pgqueue.archive_step();
