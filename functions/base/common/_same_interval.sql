-- Whether two intervals are identical, or both null. The operator = does not suffice: it treats '1 month' and '30 days' as equal, although
-- adding them to a timestamp can give different results.
create or replace function pgqueue._same_interval(p_first interval, p_second interval)
returns boolean
language sql
immutable
parallel safe
as $$ select interval_send(p_first) is not distinct from interval_send(p_second) $$;
