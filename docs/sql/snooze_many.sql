select pgqueue.enqueue('send_invoice', '{"order_id": 42}');
select pgqueue.enqueue('send_invoice', '{"order_id": 43}');
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset first_
select id, lease_number from pgqueue.claim(:'lease') \gset second_
select pgqueue.complete(:'second_id', :second_lease_number);
-- example
-- The second task has already finished, so it is not snoozed.
select snooze_many as lease_lost
from pgqueue.snooze_many(array[:'first_id', :'second_id']::uuid[], array[:first_lease_number, :second_lease_number],
	array['1 hour', '5 minutes']::interval[]);
