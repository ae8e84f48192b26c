-- This script shows an approval workflow in psql: a payment task cannot run until an operator approves it.
--
--   psql -X -q -f examples/psql/approval.sql mydb
--
-- The script uses its own queue and leaves no pending tasks, so you can run it repeatedly, even on a database that is in use.
\set ON_ERROR_STOP on

-- Enqueue the payment as a task that waits for a group of other tasks. The group stays empty, but the payment cannot start until the group
-- is sealed, that is, closed to new members.
select task_id as payment
from pgqueue.open_group('{"task_name": "pay", "payload": {"order_id": 42, "euros": 9000}, "queue": "approval"}') \gset

-- A worker's claim returns no tasks, because the payment is still blocked.
select pgqueue.open_lease('psql approval', '1 minute') as lease_id \gset
select count(*) from pgqueue.claim(:'lease_id', array['approval']) \gset before_
\echo 'before the approval:' :before_count 'tasks to do'

-- Approve the payment by sealing the group. To reject it instead, run: select pgqueue.discard(:'payment');
select pgqueue.seal_group(:'payment') \g /dev/null

-- A worker can now claim and complete the payment like any other task.
select id, lease_number, payload ->> 'euros' as euros from pgqueue.claim(:'lease_id', array['approval']) \gset task_
\echo 'after the approval: pay' :task_euros 'euros'
select pgqueue.complete(:'task_id', :task_lease_number) as written \gset
\echo 'completed:' :written
select pgqueue.close_lease(:'lease_id') as handed_back \gset
