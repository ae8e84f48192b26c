select pgqueue.enqueue('import_orders', '{"tenant_id": 42}', resource_keys => '{tenant:42}') from generate_series(1, 3);
select pgqueue.open_lease('worker 1') as lease \gset
select pgqueue.claim(:'lease', max_tasks => 3);
-- example
-- The key has no declared limit, so one task runs and two wait.
select key, capacity, running, waiting, jsonb_pretty(holders) as holders from pgqueue.explain_scope('tenant:42') \gx
