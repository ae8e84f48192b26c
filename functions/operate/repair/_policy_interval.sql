-- Formats the field p_name of a task's policy, a duration in milliseconds, as interval text that does not depend on IntervalStyle, such as
-- 00:01:30 or 48:00:00.25.
create or replace function pgqueue._policy_interval(p_policy jsonb, p_name text)
returns text
language sql
stable
parallel safe
as $$
select rtrim(rtrim(to_char((p_policy ->> p_name)::bigint * interval '1 millisecond', 'HH24:MI:SS.MS'), '0'), '.')
$$;
