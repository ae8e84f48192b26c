-- Raises an error unless p_costs is valid as the resource_costs of a type whose resource_keys are p_templates.
create or replace function pgqueue._check_type_costs(p_costs jsonb, p_templates text[])
returns void
language plpgsql
stable
as $$
declare
	v_error constant text := pgqueue._costs_error('resource_costs', p_costs, p_paths => true);
	v_name text;
	v_cost text;
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	for v_name, v_cost in select c.key, c.value from jsonb_each_text(p_costs) c loop
		if (v_name = any (p_templates) or pgqueue._valid_key(v_name) and v_name ~ E'^[^{}*]+$|^[^{}*:]*:\\*$') is not true then
			raise exception using errcode = '22023', message = format(
				'resource_costs has %s, it must be a key, a class such as tenant:*, or one of the type''s resource_keys',
				pgqueue._excerpt(to_jsonb(v_name)));
		end if;
		perform pgqueue._selector('resource_costs', substring(v_cost from E'^\\{(.+)\\}$'));
	end loop;
end
$$;
