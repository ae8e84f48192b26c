select pgqueue.enqueue('charge');
select pgqueue.fail(id, lease_number, 'HTTP 503 for cus_9fKq2LmXw0Ab3Z') from pgqueue.claim(pgqueue.open_lease('worker 1'));
-- example
select cause, pattern, example, retrying, failed, truncated from pgqueue.list_causes();
