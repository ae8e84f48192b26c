-- Returns the first wait reason of the given kind (see _is_wait), or null if there is none.
create or replace function pgqueue._find_wait(p_waits text[], p_kind text)
returns text
language plpgsql
immutable
strict
parallel safe
as $$
declare
	v_reason text;
begin
	foreach v_reason in array p_waits loop
		if pgqueue._is_wait(v_reason, p_kind) then
			return v_reason;
		end if;
	end loop;
	return null;
end
$$;
