-- Whether a reason is of the kind key, task, group, member, sequence or pause. Written as a range so that it can use task_wait_idx.
create or replace function pgqueue._is_wait(p_reason text, p_kind text)
returns boolean
language sql
immutable
parallel safe
as $$ select p_reason > (p_kind || ' ') collate "C" and p_reason < (p_kind || '!') collate "C" $$;
