create or replace function pgqueue.schema_version()
returns integer
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set jit = off
as $$
begin
	-- The version is read from the default of the column schema_migration.version, because a partial restore or replication can remove,
	-- duplicate or change that table's row.
	return (select pg_get_expr(d.adbin, d.adrelid)::integer from pg_attrdef d where d.adrelid = 'pgqueue.schema_migration'::regclass);
end
$$;
comment on function pgqueue.schema_version is
'Returns the number of the latest migration applied to this database.';
