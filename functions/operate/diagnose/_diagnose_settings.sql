-- Reports server and table settings that turn off autovacuum, or turn off statistics that autovacuum or pgqueue.diagnose needs.
create or replace function pgqueue._diagnose_settings()
returns setof pgqueue.finding
language sql
stable
parallel safe
as $$
select 'settings', 'WARNING'::pgqueue.severity, null::text, format('%s is off: %s', s.name, s.effect),
	format('Turn it on: `alter system set %s = on`, then `select pg_reload_conf()`. On a managed server, use the provider''s console.',
		s.name)
from (values
	('autovacuum', 'dead rows from finished tasks accumulate and slow down every call.'),
	('track_counts', 'autovacuum cannot detect dead rows.'),
	('track_activities', 'sessions that block the queue cannot be identified.')) s (name, effect)
where current_setting(s.name) = 'off'
union all
select 'settings', 'WARNING', null, format('autovacuum is off for table pgqueue.%s: nothing removes its dead rows.', c.relname),
	format('Turn it on: `alter table pgqueue.%s reset (autovacuum_enabled)`.', c.relname)
from pg_class c
cross join lateral pg_options_to_table(c.reloptions) o
where c.relnamespace = 'pgqueue'::regnamespace and c.relkind = 'r' and o.option_name = 'autovacuum_enabled' and not o.option_value::boolean
$$;
