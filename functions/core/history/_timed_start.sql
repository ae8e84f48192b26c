-- Returns the start of the attempt that ended a finished task, for the statistics. A task that was discarded while it waited, in a backoff
-- or suspension, has no lease and no such attempt. The view counters repeats this rule.
create or replace function pgqueue._timed_start(p_status pgqueue.task_status, p_lease_id uuid, p_started_at timestamptz)
returns timestamptz
language sql
immutable
parallel safe
as $$ select case when p_status <> 'DISCARDED' or p_lease_id <> pgqueue._no_lease() then p_started_at end $$;
