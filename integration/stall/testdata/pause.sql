create schema stall;

-- Reports a site if stall.site is *. If stall.site names the site, it waits there once, until the rival releases the advisory lock.
create function stall.pause(p_namespace text, p_site text) returns text language plpgsql stable set lock_timeout = 0 as $$
begin
	if current_setting('stall.site', true) = '*' then
		raise notice 'site %', p_site;
	elsif current_setting('stall.site', true) = p_site then
		perform set_config('stall.site', '', false), pg_advisory_lock(1), pg_advisory_unlock(1);
	end if;
	return p_namespace;
end
$$;

-- Makes each statement that locks rows a site. Its namespace condition calls stall.pause, after its snapshot and before its first row.
do $$
declare
	v_function record;
	v_source text;
begin
	for v_function in
		select p.proname, p.prosrc, pg_get_functiondef(p.oid) as definition
		from pg_proc p
		where p.pronamespace = 'pgqueue'::regnamespace and p.prosrc ~ '\mfor (no key update|update|key share|share)\M'
	loop
		select string_agg(case when s.code ~ '\mfor (no key update|update|key share|share)\M'
			then regexp_replace(s.code, '\.namespace = ([pv]_\w+(\.namespace)?)',
				format('.namespace = (select stall.pause(\1, ''%s:%s''))', v_function.proname, s.number), 'g')
			else s.code end, ';' order by s.number)
		into v_source
		from string_to_table(regexp_replace(v_function.prosrc, '--[^\n]*', '', 'g'), ';') with ordinality s (code, number);
		execute replace(v_function.definition, v_function.prosrc, v_source);
	end loop;
end
$$;
