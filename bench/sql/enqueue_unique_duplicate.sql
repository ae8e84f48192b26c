-- Enqueues a duplicate of a pending task, with an active key chosen at random from 1,000. The first call with each key creates that task.
-- pgbench -n -M prepared -c 8 -j 2 -T 10 -f enqueue_unique_duplicate.sql DATABASE
\set key random(1, 1000)
select task_id from pgqueue.enqueue_unique(task_name => 'bench', active_key => 'bench-duplicate-' || :key,
	payload => '{"order_id": 1, "note": "deliver to the back door, ring twice, then wait"}');
