-- Raises an error unless p_template is null, a fixed key such as reports, or a key that ends with a JSON path in braces, such as
-- tenant:{$.tenant_id}.
-- p_what: the name of the argument that is being checked, for the error message.
create or replace function pgqueue._check_template(p_what text, p_template text)
returns void
language plpgsql
stable
as $$
declare
	v_error_receipt pgqueue.receipt := pgqueue._key_error(p_what, substring(p_template from '^[^{]+'));
begin
	-- The second test rejects a path without braces, such as tenant:$.id. That text would be used as a fixed key, so the tasks of all
	-- tenants would share one key.
	if p_template !~ E'^[^{}]+$|^[^{}]*\\{.+\\}$' or p_template ~ '^[^{]*[$][.]' then
		raise exception using errcode = '22023', message = format(
			'%s is %s, it must be a key such as reports, or end with a path in braces, as in tenant:{$.tenant_id}', p_what,
				pgqueue._excerpt(to_jsonb(p_template)));
	end if;
	perform pgqueue._selector(p_what, substring(p_template from E'\\{(.+)\\}$'));
	if v_error_receipt.error_code is not null then
		perform pgqueue._raise(v_error_receipt);
	end if;
end
$$;
