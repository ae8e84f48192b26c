-- Raises an error if a declaration would change the active_key_selector or active_key_template of a type that has pending tasks with active
-- keys. Pending tasks keep their old keys. The new declaration could build an equal key from other fields, and two unrelated tasks would
-- then count as duplicates. Removing both, or changing to the selector '$' (a hash of the whole payload), is always allowed.
--
-- In a rollout, where the old declaration stays accepted (see _former_keys), only the keys that start with the new prefix count, unless
-- the new template gives their tasks the same ones. Going back to a declaration that is still accepted adds no new kind of key.
-- p_new: the new row, with its former_keys.
create or replace function pgqueue._check_selector_change(p_namespace text, p_old pgqueue.task_type, p_new pgqueue.task_type)
returns void
language plpgsql
stable
as $$
declare
	v_declared constant text := coalesce(p_new.active_selector::text, p_new.active_key_template);
	v_rollout constant boolean := p_new.former_keys -> 'active_key' -> 0 ? 'accepted';
	v_template constant text := case when v_rollout then p_new.active_key_template end;
	v_prefix constant text := pgqueue._key_prefix(v_template);
	v_name constant text := p_old.name;
begin
	if (v_declared <> all (array['$', coalesce(p_old.active_selector::text, p_old.active_key_template)])) is not true
			or v_rollout and p_old.former_keys -> 'active_key' @> jsonb_build_array(jsonb_strip_nulls(jsonb_build_object(
				'template', p_new.active_key_template, 'selector', p_new.active_selector::text, 'accepted', true))) then
		return;
	end if;
	perform from pgqueue.task_live t
	where t.namespace = p_namespace and t.name = v_name and t.status in ('READY', 'RUNNING') and starts_with(t.active_key, v_prefix)
		and (pgqueue._template_key(v_name, 'active_key', v_template, t.payload, null)).key is distinct from t.active_key
	limit 1;
	if found then
		raise exception using errcode = 'PQ009',
			message = format('pending tasks %s have keys from a different %s, which could collide with new keys', to_jsonb(v_name),
				case when p_old.active_key_template is null then 'active_key_selector' else 'active_key_template' end),
			hint = 'Declare a template with a prefix that none of their keys has, and a release number. '
				'Or stop enqueuing these tasks, and wait until they have ended.';
	end if;
end
$$;
