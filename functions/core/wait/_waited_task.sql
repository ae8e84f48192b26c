-- Extracts the task ID from a wait reason that _task_wait or _member_wait has built. Returns null for other kinds of reason.
create or replace function pgqueue._waited_task(p_reason text)
returns uuid
language sql
immutable
parallel safe
as $$ select substring(p_reason from '^(?:task|member) ([-0-9a-f]{36})$')::uuid $$;
