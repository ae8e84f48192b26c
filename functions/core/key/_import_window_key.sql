-- The window key that an import of the task p_original_id takes in place of the original's window p_window_hash, which goes on answering
-- the producer. It makes a second import a duplicate.
create or replace function pgqueue._import_window_key(p_original_id uuid, p_window_hash uuid)
returns text
language sql
immutable
parallel safe
as $$ select 'export:' || p_original_id::text || ':' || left(p_window_hash::text, 8) $$;
