select pgqueue.enqueue('send_mail', active_key => 'order:7', max_attempts => 1);
select pgqueue.fail(id, lease_number, 'connection refused') from pgqueue.claim(pgqueue.open_lease('worker 1'));
select pgqueue.enqueue('send_mail', active_key => 'order:7');
-- example
-- Until next_id is null, repeat with before => next_id.
select (select count(pgqueue.discard(id)) from pgqueue.list_duplicates(f.task_ids) id) as discarded, f.next_id
from pgqueue.find_tasks('{FAILED,LOST}', max_tasks => 10000) f;
