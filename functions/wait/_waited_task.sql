-- Extracts the ID of the predecessor or member from a wait reason. Returns null for other kinds of reason.
create or replace function pgqueue._waited_task(p_reason text)
returns uuid
language sql
immutable
parallel safe
as $$ select substring(p_reason from '^(?:task|member) ([-0-9a-f]{36})$')::uuid $$;
