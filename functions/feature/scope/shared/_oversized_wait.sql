-- Returns the wait reason of an oversized task, which is one that costs more than the whole rate of p_key. Such a task does not wait in the
-- key's wait list, where it would hold up the others. The key is quoted and the cost is padded, so that task_wait_idx has each key's
-- oversized tasks together, cheapest first.
create or replace function pgqueue._oversized_wait(p_key text, p_cost integer)
returns text
language sql
stable
parallel safe
as $$ select 'refused cost ' || to_json(p_key)::text || ' ' || lpad(p_cost::text, 10, '0') $$;
