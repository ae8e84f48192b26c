-- A key that has been used often, with a running task (11), a woken one (12), and blocked ones of two priorities (13 to 16).
select pgqueue.open_lease('old', '1 hour') as lease \gset
select pgqueue.declare_scope('k', capacity => 2);
select pgqueue.enqueue('t', to_jsonb(i), resource_keys => '{k}', priority => -i / 15, run_after => now() - (100 - i) * interval '1 s')
from generate_series(1, 16) i;
select format('select pgqueue.complete(id, lease_number) from pgqueue.claim(%L)', :'lease') from generate_series(1, 9) \gexec
select count(*) from pgqueue.claim(:'lease', max_tasks => 10);
select pgqueue.complete(id, lease_number) from pgqueue.task_view where payload = '10';
