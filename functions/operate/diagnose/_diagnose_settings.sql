-- Reports settings that turn off autovacuum, turn off statistics that autovacuum or pgqueue.diagnose needs, or break a client.
create or replace function pgqueue._diagnose_settings()
returns setof pgqueue._database_finding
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
union all
-- The database cannot tell whether an application has a client that the last three settings break.
select 'settings', (case s.name when 'array_nulls' then 'WARNING' else 'UNKNOWN' end)::pgqueue.severity, null,
	format('%s is %s for role %s%s: %s', s.name, d.setting, min(d.role_name), ' and ' || nullif(count(*) - 1, 0) || ' more', s.effect),
	format('Change it for the queue''s roles, and restart their clients: %s.', string_agg(
		format('`alter role %I in database %I set %s = %L`', d.role_name, current_database(), s.name, s.wanted), ', ' order by d.role_name))
from (values
	('array_nulls', 'on', 'clients cannot pass nulls in arrays, so workers cannot record failures.'),
	('client_encoding', 'UTF8', 'Go programs that do not ask for UTF8 garble text and keys that are not ASCII.'),
	('DateStyle', 'ISO', 'Go programs in the query modes exec and simple_protocol cannot read times.'),
	('IntervalStyle', 'postgres', 'Go programs with database/sql, or in the query modes exec and simple_protocol, cannot read durations.')
) s (name, wanted, effect)
cross join lateral pgqueue._session_defaults(s.name) d
where d.role_name is not null and case s.name
	when 'array_nulls' then not d.setting::boolean
	when 'client_encoding' then pg_encoding_to_char(pg_char_to_encoding(d.setting::name)) not in ('UTF8', 'SQL_ASCII')
	when 'DateStyle' then lower(d.setting collate "C") ~ 'sql|postgres|german'
	else lower(d.setting collate "C") <> s.wanted
end
group by s.name, s.effect, d.setting
union all
select 'settings', 'CRITICAL', null,
	format('Row security is forced on table pgqueue.%s, which has no policy: the queue can neither read nor write it.', c.relname),
	format('`alter table pgqueue.%s no force row level security`', c.relname)
from pg_class c
where c.relnamespace = 'pgqueue'::regnamespace and c.relforcerowsecurity and row_security_active(c.oid)
	and not exists (select from pg_policy p where p.polrelid = c.oid)
$$;
