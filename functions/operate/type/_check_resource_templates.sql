-- Raises an error unless a type has at most 16 resource keys, each of which is a valid key or template, such as tenant:{$.tenant_id}.
create or replace function pgqueue._check_resource_templates(p_templates text[])
returns void
language plpgsql
stable
as $$
declare
	v_count constant bigint := (select count(distinct t) from unnest(p_templates) t);
	v_template text;
	v_error_receipt pgqueue.receipt;
begin
	if v_count > 16 then
		raise exception using errcode = '22023', message = format('resource_keys has %s keys, at most 16 are allowed', v_count);
	end if;
	foreach v_template in array coalesce(p_templates, '{}') loop
		if v_template !~ E'^[^{}*]+$|^[^{}*]*\\{.+\\}$' or v_template is null then
			raise exception using errcode = '22023',
				message = format(
					'resource_keys has %s, it must be a key such as api:acme, or end with a path in braces, as in tenant:{$.tenant_id}',
				coalesce(pgqueue._excerpt(to_jsonb(v_template)), 'null'));
		end if;
		perform pgqueue._selector('resource_keys', substring(v_template from E'\\{(.+)\\}$'));
		v_error_receipt := pgqueue._key_error('resource key', substring(v_template from '^[^{]+'));
		if v_error_receipt.error_code is not null then
			perform pgqueue._raise(v_error_receipt);
		end if;
	end loop;
end
$$;
