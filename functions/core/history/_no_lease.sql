-- Returns the placeholder lease_id for a task in task_live that finished without a lease. A non-null lease_id puts the task in
-- task_lease_idx, where _archive_step looks for finished tasks.
create or replace function pgqueue._no_lease()
returns uuid
language sql
immutable
parallel safe
as $$ select '00000000-0000-0000-0000-000000000000'::uuid $$;
