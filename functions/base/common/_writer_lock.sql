-- Returns the second key of the advisory lock that a transaction shares once it has made a task of some queue claimable (see
-- _has_open_writers). A namespace's queues use 8 of 64 keys, so that no transaction can fill the lock table. A collision only costs polls.
create or replace function pgqueue._writer_lock(p_namespace text, p_queue_hash integer)
returns integer
language sql
immutable
parallel safe
as $$ select (hashtext(p_namespace) & 56) | (p_queue_hash & 7) $$;
