-- The idle test of _sweep_steps: whether there is a check.
create or replace function pgqueue._steps_pending(p_namespace text)
returns boolean
language plpgsql
stable
as $$
begin
	perform from pgqueue.step_check c where c.namespace = p_namespace limit 1;
	return found;
end
$$;
