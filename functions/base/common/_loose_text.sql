-- Folds a text for a search that ignores letter case and spaces. Both sides of the comparison must pass through this function.
create or replace function pgqueue._loose_text(p_text text)
returns text
language sql
immutable
parallel safe
as $$ select lower(replace(p_text, ' ', '') collate "default") $$;
