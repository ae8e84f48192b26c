-- Raises PQ009 if any of the tasks fails the search that this transaction has passed to require_match. Call it after locking the tasks, and
-- before changing them. require_match cannot lock them itself, because a retry must take its keys first, and other repairs must not wait.
create or replace function pgqueue._check_match(p_namespace text, p_task_ids uuid[])
returns void
language plpgsql
volatile
as $$
declare
	v_unmatched constant uuid[] := pgqueue._unmatched_tasks(p_namespace, p_task_ids);
begin
	if cardinality(v_unmatched) > 0 then
		raise exception using errcode = 'PQ009', message = format('invalid state: task %s no longer matches the search', v_unmatched[1]),
			detail = jsonb_build_object('unmatched', v_unmatched)::text;
	end if;
end
$$;
