-- Raises PQ011, the error for a worker that no longer owns the task under this lease number.
create or replace function pgqueue._raise_lease_lost(p_task_id uuid, p_lease_number integer)
returns void
language plpgsql
stable
as $$
begin
	raise exception using errcode = 'PQ011',
		message = format('lease lost: task %s no longer runs under lease_number %s', coalesce(p_task_id::text, 'null'),
			coalesce(p_lease_number::text, 'null')),
		hint = 'Roll back: the task may already run elsewhere.';
end
$$;
