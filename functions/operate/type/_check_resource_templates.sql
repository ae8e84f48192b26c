-- Raises an error unless each of a type's resource keys is a fixed key or a valid template, such as tenant:{$.tenant_id}.
create or replace function pgqueue._check_resource_templates(p_templates text[])
returns void
language plpgsql
stable
as $$
declare
	v_template text;
begin
	foreach v_template in array coalesce(p_templates, '{}') loop
		if v_template !~ E'^[^{}*]+$|^[^{}*]*\\{.+\\}$' or v_template is null then
			raise exception using errcode = '22023',
				message = format(
					'resource_keys has %s, it must be a key such as api:acme, or end with a path in braces, as in tenant:{$.tenant_id}',
				coalesce(to_jsonb(v_template)::text, 'null'));
		end if;
		perform pgqueue._selector('resource_keys', substring(v_template from E'\\{(.+)\\}$'));
	end loop;
end
$$;
