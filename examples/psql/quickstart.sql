-- This script shows the lifecycle of a task in psql. It enqueues a task and a duplicate, claims and completes the task, and then reuses its
-- key for a new task.
--
--   pgqueue migrate                         # or: pgqueue sql | psql -X -1 -v ON_ERROR_STOP=1 mydb
--   psql -X -q -f examples/psql/quickstart.sql mydb
--
-- The script uses its own queue and leaves no pending tasks, so you can run it repeatedly, even on a database that is in use.
\set ON_ERROR_STOP on

-- Enqueue a task, as a producer would. Only one pending task at a time can have a given active key.
-- \gset stores the result's columns in psql variables, here with the prefix first_.
select task_id, disposition
from pgqueue.enqueue_unique('send_invoice', '{"order_id": 42}', queue => 'quickstart', active_key => 'order:42') \gset first_
\echo 'first enqueue:' :first_disposition

-- A second enqueue with the same key returns the existing task. It would do so from any session or client language.
select task_id, disposition, duplicate_match, status
from pgqueue.enqueue_unique('send_invoice', '{"order_id": 42}', queue => 'quickstart', active_key => 'order:42') \gset second_
select :'second_task_id' = :'first_task_id' as same_task \gset
\echo 'second enqueue:' :second_disposition :second_duplicate_match :second_status 'same task:' :same_task

-- Open a lease, as a worker would. The lease expires after one minute unless the worker calls pgqueue.renew_lease(:'lease_id').
select pgqueue.open_lease('psql quickstart', '1 minute') as lease_id \gset

-- Claim the task. It becomes RUNNING, and no other worker can claim it while the lease is valid.
select id, name, payload ->> 'order_id' as order_id, attempt, lease_number
from pgqueue.claim(:'lease_id', array['quickstart']) \gset task_
\echo 'claimed:' :task_name 'of order' :task_order_id 'attempt' :task_attempt

-- A real worker would run the task here. It then records the outcome, passing the lease_number that claim returned.
-- To record a failure instead, run: select * from pgqueue.fail(:'task_id', :task_lease_number, 'what went wrong');
select pgqueue.complete(:'task_id', :task_lease_number, '{"sent": true}') as written \gset
\echo 'completed:' :written
select pgqueue.close_lease(:'lease_id') as handed_back \gset

-- The task is now settled, which frees its active key. Another enqueue with that key therefore creates a new task.
select status, result from pgqueue.get_task(:'first_task_id') \gset done_
\echo 'state now:' :done_status 'with result' :done_result
select task_id, disposition
from pgqueue.enqueue_unique('send_invoice', '{"order_id": 42}', queue => 'quickstart', active_key => 'order:42') \gset third_
select :'third_task_id' = :'first_task_id' as same_task \gset
\echo 'third enqueue:' :third_disposition 'same task:' :same_task

-- Discard the new task, as an operator would do with an unwanted one.
select pgqueue.discard(:'third_task_id') \g /dev/null
select status from pgqueue.get_task(:'third_task_id') \gset third_
\echo 'in the end:' :third_status
