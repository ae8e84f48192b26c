-- Whether a request in a batch still has to write: it has no receipt yet, or its new window key must be linked to the holder in its
-- receipt.
create or replace function pgqueue._needs_write(p_window uuid, p_receipt pgqueue.receipt)
returns boolean
language sql
immutable
parallel safe
as $$ select (p_receipt).ordinal is null or (p_window is not null and (p_receipt).duplicate_match = 'ACTIVE') is true $$;
