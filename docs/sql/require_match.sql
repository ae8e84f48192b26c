select task_id as id from pgqueue.enqueue('send_email', queue => 'mail') \gset
-- example
-- Make both calls in one transaction.
select pgqueue.require_match('{DUE}', queue => 'mail');
select pgqueue.discard(:'id');
