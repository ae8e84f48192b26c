select pgqueue.enqueue('sync_orders', '{"tenant_id": 42}', resource_keys => '{api:acme}');
select pgqueue.open_lease('worker 1') as lease \gset
-- example
-- The API responded with "429 Too Many Requests, Retry-After: 90".
select pgqueue.close_scope('api:acme', delay => '90 seconds');

-- Until then, a task with this key cannot be claimed.
select count(*) from pgqueue.claim(:'lease');
select key, waiting, opens_at from pgqueue.explain_scope('api:acme');
