-- Whether a wait reason is of the kind p_kind, which is its first word: 'key', 'task', 'group', 'member', 'sequence' or 'pause'. The test
-- is written as a range ('!' is the character after the space), so that it can use task_wait_idx.
create or replace function pgqueue._is_wait(p_reason text, p_kind text)
returns boolean
language sql
immutable
parallel safe
as $$ select p_reason > (p_kind || ' ') collate "C" and p_reason < (p_kind || '!') collate "C" $$;
