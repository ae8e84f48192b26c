-- Splits a cron expression into an array of three parts: the zone of a CRON_TZ= or TZ= prefix, the trimmed text after the prefix, and the
-- argument of @every. An absent part is null.
create or replace function pgqueue._cron_parts(p_cron text)
returns text[]
language plpgsql
immutable
parallel safe
as $$
declare
	v_rest text := btrim(regexp_replace(p_cron, E'\\s+', ' ', 'g'));
	v_prefix text := substring(v_rest from '(?i)^(?:CRON_)?TZ=[^ =]* ');
begin
	v_rest := substr(v_rest, coalesce(length(v_prefix), 0) + 1);
	return array[pgqueue._cron_zone(btrim(split_part(v_prefix, '=', 2), ' "''')), v_rest, substring(v_rest from '(?i)^@every (.*)$')];
end
$$;
