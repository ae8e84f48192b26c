-- Whether task_claim_idx has the column lane. An upgrade installs the new functions before it adds that column to the index, so claims must
-- also work with the old index. The function is declared immutable so that plans contain its result as a constant. Replacing the index
-- invalidates the plans that used the result.
create or replace function pgqueue._lanes_indexed()
returns boolean
language plpgsql
immutable
parallel safe
as $$
begin
	return exists (select from pg_catalog.pg_attribute a
		where a.attrelid = pg_catalog.to_regclass('pgqueue.task_claim_idx') and a.attname = 'lane');
end
$$;
