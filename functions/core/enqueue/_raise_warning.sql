-- Reports the warning in a receipt's error_detail to the session. It is a notice, which stays out of the server's log,
-- unless a request that is no duplicate has fallen back to a former template (see _resolve_former_keys, which has that text).
create or replace function pgqueue._raise_warning(p_detail jsonb, p_duplicate boolean)
returns void
language plpgsql
immutable
as $$
begin
	if p_duplicate or not starts_with(p_detail ->> 'warning', 'a request for ') then
		raise notice using message = p_detail ->> 'warning';
	else
		raise warning using message = p_detail ->> 'warning';
	end if;
end
$$;
