-- Whether the claim index has the column lane, which an upgrade adds only after it has installed the functions.
-- It is declared immutable so that the planner evaluates it. Replacing the index invalidates the plans that used the answer.
create or replace function pgqueue._lanes_indexed()
returns boolean
language plpgsql
immutable
parallel safe
as $$
begin
	return exists (select from pg_catalog.pg_attribute a where a.attrelid = pg_catalog.to_regclass('pgqueue.task_claim_idx') and a.attname = 'lane');
end
$$;
