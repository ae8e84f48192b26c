select pgqueue.enqueue('send_mail', queue => 'mails') from generate_series(1, 3);
-- example
-- Until next_id is null, repeat with before => next_id.
select (select count(*) from pgqueue.change_tasks(f.task_ids, queue => 'mail') where outcome = 'CHANGED') as moved, f.next_id
from pgqueue.find_tasks('{READY}', queue => 'mails', max_tasks => 10000) f;
