-- The idle test of _sweep_pauses: whether anything is paused.
create or replace function pgqueue._pauses_pending(p_namespace text)
returns boolean
language plpgsql
stable
as $$
begin
	perform from pgqueue.pause p where p.namespace = p_namespace limit 1;
	return found;
end
$$;
