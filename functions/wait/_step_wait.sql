-- The reason of a suspended task: sleep NAME, signal NAME or children NAME. It is only displayed, not stored,
-- because the task stays claimable at its deadline.
create or replace function pgqueue._step_wait(p_kind pgqueue.step_kind, p_name text)
returns text
language sql
immutable
parallel safe
as $$ select case when p_kind = 'SLEEP' then 'sleep ' when p_kind = 'SIGNAL' then 'signal ' else 'children ' end || p_name $$;
