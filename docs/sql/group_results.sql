select pgqueue.open_lease('worker 1') as lease \gset
select (array_agg(task_id order by ordinal))[3] as report from pgqueue.enqueue_many('[
	{"task_name": "count_sales", "payload": 1}, {"task_name": "count_sales", "payload": 2}, {"task_name": "report", "after": [1, 2]}]') \gset
select count(pgqueue.complete(id, lease_number, jsonb_build_object('sum', 100 * payload::integer))) from pgqueue.claim(:'lease', max_tasks => 2);
-- example
-- The waiting task reads its members' results:
select name, status, result from pgqueue.group_results(:'report');
