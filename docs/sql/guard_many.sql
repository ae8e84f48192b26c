select pgqueue.enqueue('index_document', to_jsonb(i)) from generate_series(1, 3) i;
select pgqueue.open_lease('worker 1') as lease \gset
select array_agg(id) as ids, array_agg(lease_number) as lease_numbers from pgqueue.claim(:'lease', max_tasks => 3) \gset
-- example
select pgqueue.guard_many(:'ids', :'lease_numbers') as lost;
