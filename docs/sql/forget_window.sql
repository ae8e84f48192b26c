select pgqueue.enqueue('charge', '{"amount": 100}', window_key => 'request-7f3a', window_length => '1 day');
-- example
select pgqueue.forget_window('charge', 'request-7f3a');

-- The key can now be used for a different request.
select disposition
from pgqueue.enqueue('charge', '{"amount": 999}', window_key => 'request-7f3a', window_length => '1 day');
