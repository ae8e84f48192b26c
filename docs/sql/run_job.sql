select gen_random_uuid() as first, gen_random_uuid() as second \gset
-- example
select next_run from pgqueue.run_job(:'first', 'reap');
-- The first worker has the job now.
select next_run is null as stand_by from pgqueue.run_job(:'second', 'reap');
