-- The name of the session setting that holds a position in a queue. It is empty unless reading the front of the queue is expensive, see _claim_onward.
create or replace function pgqueue._position_setting(p_namespace text, p_queue text)
returns text
language sql
immutable
parallel safe
as $$ select 'pgqueue.position_' || to_hex(hashtextextended(p_queue, hashtextextended(p_namespace, 0))) $$;
