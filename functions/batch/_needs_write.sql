-- Returns whether a request in a batch still needs a write to the database. That is the case if it has no receipt yet. It is also the case
-- if the request has a window key (p_window is its hash) but matched an existing task by its active key alone. The window key must then be
-- stored for that task.
create or replace function pgqueue._needs_write(p_window uuid, p_receipt pgqueue.receipt)
returns boolean
language sql
immutable
parallel safe
as $$ select (p_receipt).ordinal is null or (p_window is not null and (p_receipt).duplicate_match = 'ACTIVE') is true $$;
