select pgqueue.enqueue('send_mail', queue => 'mails') from generate_series(1, 3);
-- example
select r.outcome, count(*)
from pgqueue.change_tasks(
	(select task_ids from pgqueue.find_tasks('{READY}', queue => 'mails', max_tasks => 2000, time_limit => '1 minute')),
	queue => 'mail') r
group by r.outcome;
