-- The idle test of _sweep_sequences: whether a check is due.
create or replace function pgqueue._sequences_pending(p_namespace text, p_now timestamptz)
returns boolean
language plpgsql
stable
as $$
begin
	perform from pgqueue.sequence_entry e where e.namespace = p_namespace and e.check_at <= p_now order by e.check_at limit 1;
	return found;
end
$$;
