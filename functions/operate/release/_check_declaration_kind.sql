-- Raises an error unless p_kind is a kind of declaration.
create or replace function pgqueue._check_declaration_kind(p_kind text)
returns void
language plpgsql
stable
as $$
begin
	if (p_kind = any ('{type,schedule,owner,scope,weight,retention}')) is not true then
		raise exception using errcode = '22023',
			message = format('kind is %L, it must be type, schedule, owner, scope, weight or retention', left(p_kind, 100));
	end if;
end
$$;
