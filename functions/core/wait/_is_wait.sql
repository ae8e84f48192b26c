-- Whether the wait reason p_reason is of the kind p_kind.
--
-- A wait reason is a string that describes what blocks a task, such as 'key api:acme'. A task's first reason is stored in waits_for, and
-- any others in also_waits_for. The kind is the first word, such as 'key', 'task' or 'group'. The section "Waiting and ending" of
-- functions/README.md lists the formats.
--
-- The test is written as a range so that it can use task_wait_idx. The upper bound ends in '!', the character after the space.
create or replace function pgqueue._is_wait(p_reason text, p_kind text)
returns boolean
language sql
immutable
parallel safe
as $$ select p_reason > (p_kind || ' ') collate "C" and p_reason < (p_kind || '!') collate "C" $$;
