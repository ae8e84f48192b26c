-- Returns the lease number for a task's next claim, given its current number and the server's WAL timeline. On timeline 1, that is p_number
-- + 1. A failover to an asynchronous standby can lose claims whose handlers are still running, and their numbers must never be issued
-- again. So on later timelines, numbers start above 2^24 (16777216) and have the timeline modulo 8 in their lowest three bits, which makes
-- them differ from the numbers that the previous primary issued.
create or replace function pgqueue._next_lease_number(p_number integer, p_timeline integer)
returns integer
language sql
immutable
parallel safe
as $$ select case when p_timeline = 1 then p_number + 1 else (greatest(p_number, 16777216) / 8 + 1) * 8 + p_timeline % 8 end $$;
