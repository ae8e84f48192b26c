-- Returns the ID of an error's cause: a short hash of the error's pattern (see _error_pattern). Unlike the pattern, the ID needs no quoting
-- in a shell or a URL.
create or replace function pgqueue._cause_id(p_pattern text)
returns text
language sql
stable
parallel safe
as $$ select left(encode(sha256(convert_to(p_pattern, 'UTF8')), 'hex'), 12) $$;
