-- The text with which every key of a template starts. It is empty for a null template, because other keys can start with anything.
create or replace function pgqueue._key_prefix(p_template text)
returns text
language sql
immutable
parallel safe
as $$ select split_part(coalesce(p_template, ''), '{', 1) $$;
