-- Allow 10 concurrent tasks per tenant, 50 for tenant 7, and 100 API tasks per minute.
select pgqueue.declare_scope('tenant:*', capacity => 10);
select pgqueue.declare_scope('tenant:7', capacity => 50);
select pgqueue.declare_scope('api:acme', rate => 100, per => '1 minute');

select task_id from pgqueue.enqueue('sync_orders', '{"tenant_id": 42}', resource_keys => '{tenant:42,api:acme}');
