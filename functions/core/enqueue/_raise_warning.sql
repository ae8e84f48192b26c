-- Reports the warning in a receipt's error_detail to the session. For a duplicate it is a notice, which stays out of the server's log.
create or replace function pgqueue._raise_warning(p_detail jsonb, p_duplicate boolean)
returns void
language plpgsql
immutable
as $$
begin
	if p_duplicate then
		raise notice using message = p_detail ->> 'warning';
	else
		raise warning using message = p_detail ->> 'warning';
	end if;
end
$$;
