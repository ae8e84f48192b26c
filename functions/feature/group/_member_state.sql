-- Returns the group_member.state for a task's status. A null status, as for a deleted task, counts as FAILED.
create or replace function pgqueue._member_state(p_status pgqueue.task_status)
returns text
language sql
immutable
parallel safe
as $$ select case when p_status in ('READY', 'RUNNING') then 'PENDING' when p_status = 'SUCCESSFUL' then 'SUCCEEDED' else 'FAILED' end $$;
