select task_id, disposition
from pgqueue.enqueue('send_invoice', '{"order_id": 42}', queue => 'billing', delay => '10 minutes');

-- An idempotent endpoint: the key identifies this request for one day.
select task_id, disposition
from pgqueue.enqueue('charge', '{"amount": 100}', window_key => 'request-7f3a', window_length => '1 day');

select task_id, disposition, duplicate_match
from pgqueue.enqueue('charge', '{"amount": 100}', window_key => 'request-7f3a', window_length => '1 day');

-- A different request with the same key is rejected with PQ001.
select task_id
from pgqueue.enqueue('charge', '{"amount": 999}', window_key => 'request-7f3a', window_length => '1 day');
