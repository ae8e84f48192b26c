-- Returns the error message for a cron expression of more than 1000 bytes, or null. The limit is generous: listing every value of every
-- field takes about 400 bytes.
create or replace function pgqueue._cron_length_error(p_cron text)
returns text
language sql
stable
parallel safe
as $$
select case when octet_length(p_cron) > 1000 then format('cron has %s bytes, at most 1000 are allowed', octet_length(p_cron)) end
$$;
