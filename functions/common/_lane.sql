-- The value of task.lane. The timer lane is correct for any task with a key; p_due only saves its promotion.
create or replace function pgqueue._lane(p_fairness_key text, p_due boolean)
returns text
language sql
immutable
parallel safe
as $$ select case when p_fairness_key is null then 'u' when p_due then 'k' || p_fairness_key else 't' end $$;
