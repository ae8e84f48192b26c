-- Called when _end_tasks has made pending tasks FAILED, LOST or DISCARDED, except those that a follower supersedes. They are still locked.
-- p_lease_numbers: the lease number of the attempt that ended each task, or null if the task ended outside an attempt.
create or replace function pgqueue._on_failed(p_namespace text, p_task_ids uuid[], p_lease_numbers integer[])
returns void
language plpgsql
volatile
as $$
begin
	perform pgqueue._enqueue_failure_tasks(p_namespace, p_task_ids, p_lease_numbers);
end
$$;
