-- Inserts a row in group_check for each of the tasks p_task_ids. Maintenance (_sweep_groups) processes the rows after this transaction has
-- committed.
-- p_as_member: if true, maintenance records each task's state in the groups that the task is a member of. If false, each ID identifies a
-- group, and maintenance checks whether the wait for that group's members is over (see _decide_group).
create or replace function pgqueue._defer_group_check(p_namespace text, p_task_ids uuid[], p_as_member boolean)
returns void
language plpgsql
volatile
strict
as $$
declare
	v_id uuid := pgqueue._new_id(pgqueue._now());
begin
	if p_task_ids <> '{}' then
		insert into pgqueue.group_check (namespace, task_id, id, as_member)
		select p_namespace, i.id, v_id, p_as_member from (select distinct u from unnest(p_task_ids) u) i (id);
	end if;
end
$$;
