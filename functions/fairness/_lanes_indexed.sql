-- Whether task_claim_idx has the column lane. An upgrade adds it only after it has installed the functions, so claims must work without it.
-- The function is declared immutable so that the planner evaluates it. Replacing the index invalidates the plans that used the result.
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
