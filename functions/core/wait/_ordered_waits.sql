-- Returns a task's wait reasons (see _is_wait) without duplicates, sorted in the order required for storing them in waits_for and
-- also_waits_for. The order by kind is: member, task, group ('open', 'success', 'end'), sequence.
--
-- If p_status is READY, a reason of the kind "task" is sorted first instead. Only the first reason (waits_for) is indexed, and
-- _release_followers uses that index to look up reasons of the kind "task".
--
-- Reasons for a resource key or a pause are dropped. A task has such a reason only when nothing else blocks it, and the next claim of the
-- task checks resource keys and pauses again.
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
			when pgqueue._is_wait(w, 'task') then 3
			when pgqueue._is_wait(w, 'sequence') then 7 -- before the LIKE tests, because a sequence key can end in any word
			when w like '% open' then 4 when w like '% success' then 5 else 6 end);
end
$$;
