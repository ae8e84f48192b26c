-- Returns true, or raises an error if the table has no primary key, as during a restore. An insert that relies on the key calls this
-- function, because it would otherwise store duplicates. A conflict target would fail too, but does not cover the second index that REINDEX
-- CONCURRENTLY builds, in which the loser of a race then gets a unique violation.
--
-- It is declared immutable so that it runs only when the insert is planned, which happens again whenever the table's indexes change.
create or replace function pgqueue._require_primary_key(p_table regclass)
returns boolean
language plpgsql
immutable
parallel safe
as $$
begin
	-- The primary key is normally the replica identity. Testing that first saves a session's first enqueue from planning a query.
	if pg_get_replica_identity_index(p_table) is null then
		perform from pg_index i where i.indrelid = p_table and i.indisprimary;
		if not found then
			raise exception using errcode = '55000', message = format('table %s has no primary key', p_table),
				hint = 'If a restore is running, wait for it. Otherwise run: pgqueue doctor';
		end if;
	end if;
	return true;
end
$$;
