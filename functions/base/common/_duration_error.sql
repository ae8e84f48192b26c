-- Validates a duration that is stored in milliseconds. Returns an error message, or null if the duration is valid. p_what is the name by
-- which the message refers to the duration.
create or replace function pgqueue._duration_error(p_what text, p_value interval)
returns text
language sql
stable
parallel safe
as $$
select format('%s is %s, it must be positive, at most 3650 days, in whole milliseconds, without months and years', p_what, p_value)
where pgqueue._duration_ms(p_value) = 0
$$;
