-- Removes duplicates from a task's wait reasons, and returns them sorted for storage: member, predecessor, group ('open', 'success',
-- 'end'), sequence. But for a READY task, the wait for its LATEST predecessor comes first. That lets _release_followers find the task,
-- because only the first reason (waits_for) is indexed. Reasons for a resource key or a pause are dropped: a task gets one only when
-- nothing else blocks it, and the next claim checks both again.
create or replace function pgqueue._ordered_waits(p_status pgqueue.task_status, p_waits text[])
returns text[]
language plpgsql
immutable
parallel safe
as $$
begin
	return array(
		select w
		from unnest(p_waits) w
		where not pgqueue._checked_by_claims(w)
		group by w
		order by case when pgqueue._is_wait(w, 'task') and p_status = 'READY' then 1 when pgqueue._is_wait(w, 'member') then 2
			when pgqueue._is_wait(w, 'task') then 3 when w like '% open' then 4 when w like '% success' then 5
			when pgqueue._is_wait(w, 'sequence') then 7 else 6 end);
end
$$;
