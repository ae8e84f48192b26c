-- Keep successful tasks for 2 days, and unsuccessful billing tasks indefinitely. Delete index_document
-- tasks on completion.
select pgqueue.set_retention('2 days');
select pgqueue.set_retention(failed_retention => '100 years', queue => 'billing');
select pgqueue.set_retention('0', task_name => 'index_document');
