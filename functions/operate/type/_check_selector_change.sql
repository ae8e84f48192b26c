-- Raises an error if p_selector would change the active_key_selector of a type that has pending tasks with active keys. The selector is the
-- JSON path that extracts the active key from the payload. Pending tasks keep their old keys. The new selector could extract an equal key
-- from another field, and two unrelated tasks would then count as duplicates. Removing the selector, or changing it to '$' (a hash of the
-- whole payload), is always allowed.
create or replace function pgqueue._check_selector_change(p_namespace text, p_task_name text, p_selector jsonpath)
returns void
language plpgsql
stable
as $$
begin
	perform from pgqueue.task_type y
	where y.namespace = p_namespace and y.name = p_task_name
		and p_selector::text <> all (array['$', y.active_selector::text])
		and exists (
			select from pgqueue.task_live t
			where t.namespace = p_namespace and t.name = y.name and t.status in ('READY', 'RUNNING') and t.active_key is not null);
	if found then
		raise exception using errcode = 'PQ009',
			message = format('pending tasks %s have keys from a different active_key_selector, which could collide with new keys',
				to_jsonb(p_task_name)),
			hint = 'Wait until these tasks have ended, or declare the new selector for another task name.';
	end if;
end
$$;
