-- Returns the first wait reason of a task as users see it, given its columns claimable and waits_for. A task that has been woken keeps its
-- place in the wait list of its resource key, but is not blocked.
create or replace function pgqueue._blocked_by(p_claimable boolean, p_waits_for text)
returns text
language sql
immutable
parallel safe
as $$ select case when p_claimable is not true then p_waits_for end $$;
