-- Returns the wait reason (see _is_wait) of a task whose type or fairness key is paused.
-- p_kind: 'type' or 'fairness'. p_key: the name of the type, or the fairness key.
create or replace function pgqueue._pause_wait(p_kind text, p_key text)
returns text
language sql
immutable
parallel safe
as $$ select 'pause ' || p_kind || ' ' || p_key $$;
