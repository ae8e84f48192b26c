select pgqueue.enqueue_unique('index_document', '{"id": 17}', active_key => 'doc:17', max_attempts => 1);
select pgqueue.open_lease('worker 1') as lease \gset
select id, lease_number from pgqueue.claim(:'lease') \gset
select pgqueue.fail(:'id', :lease_number, 'out of memory');
select pgqueue.enqueue_unique('index_document', '{"id": 17}', active_key => 'doc:17');
-- example
-- The task failed and a newer one now holds its key, so both will run.
select * from pgqueue.retry(:'id') \gx
