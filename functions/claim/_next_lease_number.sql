-- The lease number for a task's next claim. An asynchronous failover can lose claims whose handlers are still running, and their numbers
-- must never be issued again. So after a promotion, numbers start above 2^24 (16777216) and have the WAL timeline in their lowest three
-- bits.
create or replace function pgqueue._next_lease_number(p_number integer, p_timeline integer)
returns integer
language sql
immutable
parallel safe
as $$ select case when p_timeline = 1 then p_number + 1 else (greatest(p_number, 16777216) / 8 + 1) * 8 + p_timeline % 8 end $$;
