-- Reports problems with logical replication, on the publisher or the subscriber. It is called by diagnose and by the Go migrator
-- (sql/migrator.go).
create or replace function pgqueue._diagnose_replication()
returns setof pgqueue._database_finding
language plpgsql
stable
as $$
declare
	v_version integer := pgqueue.schema_version();
	v_recorded integer;
begin
	select max(m.version) into v_recorded from pgqueue.schema_migration m where m.version <> v_version;
	if v_recorded is not null then
		return next row('replication', 'WARNING', null,
			format('The tables have schema version %s, but pgqueue.schema_migration has version %s from another database.', v_version,
				v_recorded),
			format('`pgqueue migrate`, with a binary of schema version %s', greatest(v_recorded, v_version)))::pgqueue._database_finding;
	end if;
	return query select 'replication', f.severity, null::text, f.description, f.remedy from pgqueue._diagnose_publications() f;
	return query select 'replication', f.severity, null::text, f.description, f.remedy from pgqueue._diagnose_subscriptions() f;
end
$$;
