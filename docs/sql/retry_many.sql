select pgqueue.enqueue('send_mail', max_attempts => 1);
select pgqueue.fail(id, lease_number, 'connection refused') from pgqueue.claim(pgqueue.open_lease('worker 1'));
-- example
-- If retried is less than found, pass the same search to list_retryable and retry.
select (select count(*) from pgqueue.retry_many(f.task_ids)) as retried, cardinality(f.task_ids) as found, f.next_id
from pgqueue.find_tasks('{FAILED,LOST}', max_tasks => 1000) f;
