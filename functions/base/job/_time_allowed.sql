-- Returns how long one part of a maintenance call may work, or null if p_time_limit is null. A call has several parts, and each can
-- overrun, so a part gets only a fraction of statement_timeout.
create or replace function pgqueue._time_allowed(p_time_limit interval)
returns interval
language sql
stable
parallel safe
as $$
select case when p_time_limit is not null then
	least(p_time_limit, nullif(current_setting('statement_timeout'), '0')::interval / 5) end
$$;
