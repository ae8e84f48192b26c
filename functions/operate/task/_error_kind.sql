-- Normalizes an error text for grouping, by putting its first 300 characters on one line and replacing numbers and IDs with #.
-- Returns 'no text' for a null or blank error.
create or replace function pgqueue._error_kind(p_error text)
returns text
language sql
immutable
parallel safe
as $$
select coalesce(nullif(btrim(regexp_replace(translate(left(p_error, 300), E'\n\r\t', '   '),
	E'[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|\\m[0-9a-f]*[0-9][0-9a-f]*\\M|[0-9]+', '#', 'gi')), ''), 'no text')
$$;
