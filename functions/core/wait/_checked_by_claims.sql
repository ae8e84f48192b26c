-- Whether p_reason is a wait reason (see _is_wait) that a claim gives to a task that it refuses: for a resource key, for a pause, or of the
-- kind 'refused', which any feature may use. A task is given such a reason only if it has no other reason to wait. Removing it is always
-- safe, because the next claim of the task checks it again.
create or replace function pgqueue._checked_by_claims(p_reason text)
returns boolean
language sql
immutable
parallel safe
as $$ select split_part(p_reason, ' ', 1) = any ('{key,pause,refused}') $$;
