-- Raises an error if p_known, the argument known_settings of a declaration, names something that is not among p_settings.
create or replace function pgqueue._check_known_settings(p_known text[], p_settings text[])
returns void
language plpgsql
stable
as $$
declare
	v_unknown text;
begin
	select s into v_unknown from unnest(p_known) s where (s = any (p_settings)) is not true order by s limit 1;
	if found then
		raise exception using errcode = '22023', message = format('known_settings has %s, which is not a setting. The settings are %s',
			coalesce(pgqueue._excerpt(to_jsonb(v_unknown)), 'null'), array_to_string(p_settings, ', '));
	elsif array_ndims(p_known) > 1 then
		raise exception using errcode = '22023', message = 'known_settings must have one dimension';
	end if;
end
$$;
