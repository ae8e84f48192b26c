create or replace function pgqueue.schema_version()
returns integer
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
as $$
begin
	return (select m.version from pgqueue.schema_migration m);
end
$$;
comment on function pgqueue.schema_version is
'Returns the number of the latest migration applied to this database.';
