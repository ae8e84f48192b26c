-- Called when _revive has locked a settled task and is about to make it READY. Returns false if a subscriber refuses that. If p_by_operator
-- is true, a subscriber raises an error instead. p_ignore_failure_task: that argument of retry.
create or replace function pgqueue._on_reviving(p_namespace text, p_task_id uuid, p_by_operator boolean, p_ignore_failure_task boolean)
returns boolean
language plpgsql
volatile
as $$
begin
	if p_by_operator then
		perform pgqueue._check_match(p_namespace, array[p_task_id]);
	end if;
	return pgqueue._withdraw_failure_task(p_namespace, p_task_id, p_by_operator, p_ignore_failure_task);
end
$$;
