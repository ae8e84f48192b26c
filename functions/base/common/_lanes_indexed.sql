-- Returns whether the index task_claim_idx includes the column "lane". An upgrade installs the new functions before it adds that column to
-- the index, so claims must also work with the old index.
-- The function is declared immutable so that the planner evaluates it once and stores the result in the plan. That is safe, because
-- replacing the index invalidates those plans.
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
