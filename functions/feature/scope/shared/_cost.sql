-- Returns how much of p_key's rate must be unused for a task with the costs p_costs to start. That is at least 1, so that a task which
-- costs nothing, and reports its usage afterwards, does not start while the rate is used up.
create or replace function pgqueue._cost(p_costs jsonb, p_key text)
returns integer
language sql
immutable
parallel safe
as $$ select greatest((p_costs -> p_key)::integer, 1) $$;
