-- Returns the fewest tasks for which complete_many archives as it completes. That saves about 40,000 instructions per task, but its extra
-- statements cost about 700,000 per call. So smaller batches are cheaper to leave to maintenance, which archives those of many calls
-- together. Tests replace this function, to send small batches down that path.
create or replace function pgqueue._min_archive_batch()
returns integer
language sql
immutable
parallel safe
as $$ select 16 $$;
