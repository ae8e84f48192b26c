-- Whether a reason is a resource key or a pause. Claims check both again, so such a reason is a task's only one and may be dropped.
create or replace function pgqueue._checked_by_claims(p_reason text)
returns boolean
language sql
immutable
parallel safe
as $$ select pgqueue._is_wait(p_reason, 'key') or pgqueue._is_wait(p_reason, 'pause') $$;
