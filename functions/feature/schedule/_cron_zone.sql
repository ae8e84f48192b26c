-- Trims a time zone name and maps the aliases of UTC to UTC. Other names keep their letter case, which PostgreSQL ignores. _next_tick
-- validates the result.
create or replace function pgqueue._cron_zone(p_zone text)
returns text
language sql
immutable
parallel safe
as $$
select regexp_replace(btrim(p_zone collate "C", E' \t\r\n'), '^(utc|uct|ut|gmt|z|zulu|universal|greenwich)$', 'UTC', 'i')
$$;
