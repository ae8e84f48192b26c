create or replace function pgqueue.oldest_client_version()
returns integer
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "free profile" }}
as $$
begin
	-- Read the column's default and not the row, for the reason that schema_version gives.
	return (
		select pg_get_expr(d.adbin, d.adrelid)::integer from pg_attrdef d
		join pg_attribute a on a.attrelid = d.adrelid and a.attnum = d.adnum
		where d.adrelid = 'pgqueue.schema_compatibility'::regclass and a.attname = 'breaking_version');
end
$$;
comment on function pgqueue.oldest_client_version is
'Returns the schema version of the oldest clients that can use this database. A migration has removed something that older clients call. A client calls this when it starts, if schema_version is higher than its own.';
