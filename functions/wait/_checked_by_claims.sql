-- Whether a wait reason is for a resource key or a pause. A task gets such a reason only if it has no other. The reason is safe to remove
-- from the task, because the next claim checks resource keys and pauses again.
create or replace function pgqueue._checked_by_claims(p_reason text)
returns boolean
language sql
immutable
parallel safe
as $$ select pgqueue._is_wait(p_reason, 'key') or pgqueue._is_wait(p_reason, 'pause') $$;
