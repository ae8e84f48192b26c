-- Returns the lease number for a task's next claim, given the task's current number and the server's WAL timeline. On timeline 1, the
-- result is p_number + 1.
--
-- A failover starts a new timeline. If the standby was asynchronous, it may have missed claims whose handlers are still running. The new
-- primary must not issue the lease numbers of those claims again, or the old handlers could record outcomes for the new claims. So on later
-- timelines, numbers are above 2^24 (16777216), which is far beyond those of timeline 1. Their lowest three bits hold the timeline modulo
-- 8, which distinguishes the later timelines from each other.
create or replace function pgqueue._next_lease_number(p_number integer, p_timeline integer)
returns integer
language sql
immutable
parallel safe
as $$ select case when p_timeline = 1 then p_number + 1 else (greatest(p_number, 16777216) / 8 + 1) * 8 + p_timeline % 8 end $$;
