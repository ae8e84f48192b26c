-- Whether a request in a batch still needs a write to the database. True if it has no receipt yet. Also true if it has a window key
-- (p_window is the hash) but matched an existing task by its active key alone, because a window must then be opened for that task.
create or replace function pgqueue._needs_write(p_window uuid, p_receipt pgqueue.receipt)
returns boolean
language sql
immutable
parallel safe
as $$ select (p_receipt).ordinal is null or (p_window is not null and (p_receipt).duplicate_match = 'ACTIVE') is true $$;
