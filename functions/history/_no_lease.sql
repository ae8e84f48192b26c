-- The lease_id of a task in task_live that finished without a lease. It puts the task in task_lease_idx, which _archive_step scans.
create or replace function pgqueue._no_lease()
returns uuid
language sql
immutable
parallel safe
as $$ select '00000000-0000-0000-0000-000000000000'::uuid $$;
