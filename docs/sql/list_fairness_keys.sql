select pgqueue.enqueue('import_orders', fairness_key => 'tenant:42') from generate_series(1, 5);
select pgqueue.enqueue('import_orders', fairness_key => 'tenant:7');
-- example
select queue, key, weight, ready, running from pgqueue.list_fairness_keys();
