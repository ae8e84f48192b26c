-- Undoes the claim of the tasks in p_ids, and returns the rest of p_tasks.
create or replace function pgqueue._unclaim_some(p_namespace text, p_tasks pgqueue.claimed_task[], p_ids uuid[])
returns pgqueue.claimed_task[]
language plpgsql
volatile
as $$
begin
	if p_ids is null then
		return p_tasks;
	end if;
	perform pgqueue._unclaim(p_namespace, p_ids, null);
	return array(select t from unnest(p_tasks) t where t.id not in (select i from unnest(p_ids) i));
end
$$;
