-- Raises an error if a declaration would change the active_key_selector or active_key_template of a type that has pending tasks with active
-- keys. Pending tasks keep their old keys. The new declaration could build an equal key from other fields, and two unrelated tasks would
-- then count as duplicates. Removing both, or changing to the selector '$' (a hash of the whole payload), is always allowed.
create or replace function pgqueue._check_selector_change(p_namespace text, p_task_name text, p_selector jsonpath, p_template text)
returns void
language plpgsql
stable
as $$
declare
	v_setting text;
begin
	select case when y.active_key_template is null then 'active_key_selector' else 'active_key_template' end into v_setting
	from pgqueue.task_type y
	where y.namespace = p_namespace and y.name = p_task_name
		and coalesce(p_selector::text, p_template) <> all (array['$', coalesce(y.active_selector::text, y.active_key_template)])
		and exists (
			select from pgqueue.task_live t
			where t.namespace = p_namespace and t.name = y.name and t.status in ('READY', 'RUNNING') and t.active_key is not null);
	if found then
		raise exception using errcode = 'PQ009',
			message = format('pending tasks %s have keys from a different %s, which could collide with new keys',
				to_jsonb(p_task_name), v_setting),
			hint = 'Wait until these tasks have ended, or declare the new selector for another task name.';
	end if;
end
$$;
