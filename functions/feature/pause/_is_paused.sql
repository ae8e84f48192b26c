-- Whether a task of the type p_name, with the given fairness key, is paused. p_pauses: the result of _current_pauses.
create or replace function pgqueue._is_paused(p_name text, p_fairness_key text, p_pauses text[])
returns boolean
language sql
immutable
parallel safe
as $$
select (pgqueue._pause_wait('type', p_name) = any (p_pauses) or pgqueue._pause_wait('fairness', p_fairness_key) = any (p_pauses)) is true
$$;
