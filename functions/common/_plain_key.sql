-- Whether an optional key is valid. It is the quick form of _key_error.
create or replace function pgqueue._plain_key(p_key text)
returns boolean
language sql
immutable
parallel safe
as $$ select p_key is null or octet_length(p_key) between 1 and 512 and p_key !~ E'[\u0001-\u001f\u007f-\u009f]' $$;
