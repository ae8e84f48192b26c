-- Whether two intervals are identical, or both null. The operator = takes a month for 30 days, although they give different times.
create or replace function pgqueue._same_interval(p_first interval, p_second interval)
returns boolean
language sql
immutable
parallel safe
as $$ select interval_send(p_first) is not distinct from interval_send(p_second) $$;
