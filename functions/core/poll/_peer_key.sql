-- Returns the value of lease.peer_key for these queues, task types and batch types, in any order.
create or replace function pgqueue._peer_key(p_queues text[], p_task_names text[], p_batch_names text[])
returns bigint
language sql
immutable
parallel safe
as $$
select bit_xor(hashtextextended(n.name, n.list))
from (select unnest(p_queues), 1 union select unnest(p_task_names), 2 union select unnest(p_batch_names), 3) n (name, list)
$$;
