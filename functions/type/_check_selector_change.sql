-- Raises an error if a type's active_key_selector is being changed to p_selector while the type has pending tasks with active keys. Those
-- tasks keep their keys. The new selector could produce the same key from another field, and two different tasks would then count as
-- duplicates. Removing the selector, or changing it to '$' (a hash of the whole payload), is always allowed.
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
