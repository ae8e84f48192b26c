-- Returns whether any job of _wake_step may have work.
create or replace function pgqueue._wake_pending(p_namespace text, p_now timestamptz)
returns boolean
language plpgsql
stable
as $$
begin
	return pgqueue._blocked_pending(p_namespace) or pgqueue._expiry_pending(p_namespace, p_now) or pgqueue._groups_pending(p_namespace)
		or pgqueue._steps_pending(p_namespace) or pgqueue._sequences_pending(p_namespace, p_now) or pgqueue._pauses_pending(p_namespace);
end
$$;
