-- Returns the retention that the caller of pgqueue.prune or pgqueue.maintain passed for p_status, or null if the configured retention
-- applies. p_overrides has the values for SUCCESSFUL, FAILED, LOST and DISCARDED, in that order. LOST and DISCARDED default to the value
-- for FAILED.
create or replace function pgqueue._retention_override(p_overrides interval[], p_status pgqueue.task_status)
returns interval
language sql
immutable
parallel safe
as $$
select case when p_status = 'SUCCESSFUL' then p_overrides[1]
	else coalesce(case when p_status = 'LOST' then p_overrides[3] when p_status = 'DISCARDED' then p_overrides[4] end, p_overrides[2]) end
$$;
