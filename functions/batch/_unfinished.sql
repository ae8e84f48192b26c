-- Whether a request of a batch still has to write: it has no receipt, or its new window key is yet to be linked to the holder that its
-- receipt names.
create or replace function pgqueue._unfinished(p_window uuid, p_receipt pgqueue.receipt)
returns boolean
language sql
immutable
parallel safe
as $$ select (p_receipt).ordinal is null or (p_window is not null and (p_receipt).duplicate_match = 'ACTIVE') is true $$;
