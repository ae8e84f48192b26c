-- The retention that a caller of prune passed for a status, or null. p_overrides has those for SUCCESSFUL, FAILED, LOST and DISCARDED.
create or replace function pgqueue._retention_override(p_overrides interval[], p_status pgqueue.task_status)
returns interval
language sql
immutable
parallel safe
as $$
select case when p_status = 'SUCCESSFUL' then p_overrides[1]
	else coalesce(case when p_status = 'LOST' then p_overrides[3] when p_status = 'DISCARDED' then p_overrides[4] end, p_overrides[2]) end
$$;
