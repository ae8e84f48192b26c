-- Validates a retention period. Returns the error message, or null if the period is valid. p_what labels the period in the message.
create or replace function pgqueue._retention_error(p_what text, p_value interval)
returns text
language sql
immutable
parallel safe
as $$
select case when p_value not between interval '0' and interval '200 years'
	then format('%s is %s, it must be from 0 to 200 years', p_what, p_value) end
$$;
