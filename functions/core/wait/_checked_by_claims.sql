-- Whether p_reason is a wait reason (see _is_wait) for a resource key or a pause. A task is given such a reason only if it has no other
-- reason to wait. Removing such a reason is always safe, because the next claim of the task checks resource keys and pauses again.
create or replace function pgqueue._checked_by_claims(p_reason text)
returns boolean
language sql
immutable
parallel safe
as $$ select pgqueue._is_wait(p_reason, 'key') or pgqueue._is_wait(p_reason, 'pause') $$;
