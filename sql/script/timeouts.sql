{{- /*
How an upgrade treats timeouts. It lifts those that a session inherits from its role, database or server. One that the caller has set, in
the connection's options or with SET, may be meant for this migration, and stays.
*/ -}}
{{- define "inherited" }}s.source not in ('client', 'session'){{ end }}

{{- /*
Lifts the limits on the current transaction. If the client freezes or loses its network, the idle timeout ends the session and so releases
its locks. A shorter transaction_timeout (PostgreSQL 17) still serves that purpose, down to 5 seconds.
*/ -}}
{{- define "lift timeouts" }}
do $$
begin
	set local idle_in_transaction_session_timeout = '30s';
	if current_setting('statement_timeout') <> '0' or current_setting('transaction_timeout', true) <> '0' then
		perform set_config(s.name, '0', true)
		from pg_settings s
		where s.name in ('statement_timeout', 'transaction_timeout') and {{ template "inherited" }};
	end if;
	if current_setting('transaction_timeout', true) is not null then
		perform set_config('idle_in_transaction_session_timeout', greatest(s.reset_val::integer, 5000)::text, true)
		from pg_settings s
		where case when s.name = 'transaction_timeout' then s.reset_val::integer between 1 and 30000 end;
	end if;
end
$$;
{{- end }}

{{- /*
Returns the SQL that undoes "lift session timeouts". It must run outside a migrator's transaction, whose settings would hide those of the
session, and so cannot rely on the search path.
*/ -}}
{{- define "save session timeouts" -}}
select pg_catalog.string_agg(pg_catalog.format(
	case when s.source operator(pg_catalog.=) 'session' then 'set %I = %L' else 'reset %I' end, s.name, s.setting), '; ')
from pg_catalog.pg_settings s
where s.name operator(pg_catalog.=) any (
	'{statement_timeout, lock_timeout, transaction_timeout, idle_session_timeout, client_connection_check_interval}')
{{- end }}

{{- /*
An index build cannot run in a transaction, so only the session's settings apply to it. It blocks no call, however long it waits.
Never run this through a pooler, whose other clients would get the settings. It follows "lift timeouts" in one transaction, and keeps what
that has lifted. No lock_timeout is kept, since it would only restart the build.
*/ -}}
{{- define "lift session timeouts" }}
do $$
begin
	perform set_config(name, '0', false)
	from unnest(array['statement_timeout', 'transaction_timeout']) name
	where current_setting(name, true) = '0';
	set lock_timeout = 0;
	-- This timeout stays on, because it releases the migration lock of a client that has frozen.
	if current_setting('idle_session_timeout')::interval between '1 ms' and '30 s' then
		set idle_session_timeout = '30s';
	end if;
	-- Without this check, the statement of a killed client would go on, and keep its locks.
	begin
		set client_connection_check_interval = '1s';
	exception when invalid_parameter_value then
		raise debug 'the server''s operating system cannot check connections';
	end;
end
$$;
{{ end }}

{{- /*
The exception handler of an upgrade script for a statement_timeout. Scripts obey it, because they block the queue while they build indexes.
The advice is a detail, since tern prints no hints.
*/ -}}
{{- define "explain cancel" }}
when query_canceled then
	raise exception using errcode = 'query_canceled', message = sqlerrm,
		detail = 'No migration was applied. Run "pgqueue migrate", which lifts a role''s timeouts and builds indexes while the queue '
			'runs, or run this again with statement_timeout = 0.';
{{- end }}

{{- /* A transaction_timeout ends the session, so no handler can explain it afterwards. */ -}}
{{- define "announce transaction timeout" }}
	if current_setting('transaction_timeout', true) <> '0' then
		raise notice 'if transaction_timeout (%) ends this session, no migration is applied', current_setting('transaction_timeout')
			using hint = 'In that case, run "pgqueue migrate", or run this again with transaction_timeout = 0.';
	end if;
{{- end }}
