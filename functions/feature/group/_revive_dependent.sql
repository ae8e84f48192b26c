-- Revives the task that waits for the group p_group_id: if that task was discarded because a member did not succeed, and the member is now
-- pending or has succeeded, the function makes the task READY again. Returns whether the task was made READY, or null if the 10 ms lock
-- timeout described below expires.
-- p_waits: the task's wait reasons (see _waits). One of them names the member that did not succeed.
-- p_by_retry: true if an operator's retry caused this call. The function then waits for locks, such as that of the task's active key, for
-- up to the session's lock_timeout. Otherwise it waits for up to 10 ms.
create or replace function pgqueue._revive_dependent(p_namespace text, p_group_id uuid, p_waits text[], p_by_retry boolean)
returns boolean
language plpgsql
volatile
as $$
declare
	v_lock_timeout constant text := current_setting('lock_timeout');
	v_member uuid := pgqueue._waited_task(pgqueue._find_wait(p_waits, 'member'));
	v_state text;
	v_revived pgqueue.retried;
begin
	if v_member is null then
		return false;
	end if;
	select m.state into v_state
	from pgqueue.group_member m
	where m.namespace = p_namespace and m.group_id = p_group_id and m.task_id = v_member;
	-- The task stays discarded in two cases:
	-- - The member is recorded as FAILED or UNTRACKED.
	-- - The task no longer waits for its members, and no operator's retry caused this call. _revive removes that wait reason when it
	--   declines to make the task READY, for example because a newer task holds its active key.
	if v_state in ('FAILED', 'UNTRACKED') or not p_by_retry and not pgqueue._waits_for_members(p_group_id, p_waits) then
		return false;
	elsif p_by_retry then
		v_revived := pgqueue._revive(p_namespace, p_group_id, 'MEMBER RETRIED');
	else
		begin
			perform pgqueue._set_lock_timeout('10ms');
			v_revived := pgqueue._revive(p_namespace, p_group_id, 'MEMBER SUCCEEDED');
			perform pgqueue._set_lock_timeout(v_lock_timeout);
		exception when lock_not_available then
			return null;
		end;
	end if;
	return v_revived.task_id is not null;
end
$$;
