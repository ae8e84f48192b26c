-- Enqueues 1,000 new tasks like enqueue_many.sql, but passes one array per field instead of one JSON object per task.
-- pgbench -n -M prepared -c 1 -T 10 -f enqueue_arrays.sql DATABASE
\set first random(1, 1000000000000000)
select count(*) from pgqueue.enqueue_arrays(
	task_names => array_fill('bench'::text, array[1000]),
	active_keys => array(select 'bench-' || :first || '-' || n from generate_series(1, 1000) n),
	payloads => (
		select jsonb_agg(jsonb_build_object('order_id', n, 'note', 'deliver to the back door, ring twice, then wait'))
		from generate_series(1, 1000) n));
