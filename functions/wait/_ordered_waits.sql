-- Sorts a task's wait reasons for storage. Only the first is indexed, so a READY follower lists its predecessor first, where
-- _release_followers finds it. A resource key or pause is dropped from the list: a task waits for one only as the last step before it
-- runs, and the next claim checks it again.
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
