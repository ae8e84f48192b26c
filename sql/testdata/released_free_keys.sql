-- Three keys whose backlogs a closure has blocked. The last claims of "free" and "rate" left capacity. That of "idle" reached its limit, and
-- its workers then stopped.
select pgqueue.open_lease('old', '1 hour') as lease \gset
select pgqueue.declare_scope('free', capacity => 3), pgqueue.declare_scope('idle', capacity => 2),
	pgqueue.declare_scope('rate', rate => 10, per => '1 hour');
select pgqueue.enqueue('t', queue => k, resource_keys => array[k]) from unnest('{free,idle,rate}'::text[]) k, generate_series(1, 200);
select pgqueue.close_scope(k, delay => '1 hour') from unnest('{free,idle,rate}'::text[]) k;
select count(*) from pgqueue.claim(:'lease', '{free,idle,rate}', 1000);
select pgqueue.close_scope(k, delay => '0') from unnest('{free,idle,rate}'::text[]) k;
select pgqueue.wake_step(max_steps => 1);
select count(*) from pgqueue.claim(:'lease', '{free}', 1);
select count(*) from pgqueue.claim(:'lease', '{rate}', 1);
select count(*) from pgqueue.claim(:'lease', '{idle}', 2);
select pgqueue.complete(id, lease_number) from pgqueue.task_view where status = 'RUNNING';
