-- example
select next_run from pgqueue.run_job('11111111-1111-1111-1111-111111111111', 'reap');
-- That worker has the job now, so another one stands by.
select next_run is null as stand_by from pgqueue.run_job('22222222-2222-2222-2222-222222222222', 'reap');
