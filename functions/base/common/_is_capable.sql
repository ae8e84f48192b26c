-- Whether a claim filter has all capabilities that a task's policy requires. See "Capabilities" in README.md.
--
-- It ends in IS NOT NULL because the planner expects nearly every row to pass that test. Otherwise a claim may sort all due tasks.
create or replace function pgqueue._is_capable(p_filter text[], p_policy jsonb)
returns boolean
language sql
immutable
parallel safe
as $$
select case when (p_policy -> 'requires') - coalesce(p_filter, '{}') <> '[]' and p_filter is distinct from {{ template "every task" }}
	then null else true end is not null
$$;
