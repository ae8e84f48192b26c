-- Returns a warning if a call of declare_task has removed keys or limits by omitting them, or else null. It lists them as the arguments
-- that would restore them. p_arguments: the call's, as a JSON object. p_old, p_new: the type before and after the call.
create or replace function pgqueue._omission_warning(p_arguments jsonb, p_old pgqueue.task_type, p_new pgqueue.task_type)
returns text
language plpgsql
stable
as $$
declare
	v_given constant jsonb := jsonb_strip_nulls(p_arguments);
	v_removed text;
begin
	if jsonb_array_length(v_given -> 'known_settings') = 1 then -- naming a single setting is the way to remove it on purpose
		return null;
	end if;
	select string_agg(format('%s => %L', a.name, a.old), ', ' order by a.name collate "C") into v_removed
	from (values
		('active_key_required', nullif(p_old.active_required, false)::text,
			not p_new.active_required and num_nonnulls(p_old.active_selector, p_old.active_key_template) = 0),
		('active_key_selector', p_old.active_selector::text, not p_new.active_required),
		('active_key_template', p_old.active_key_template, not p_new.active_required),
		('window_key_required', nullif(p_old.window_required, false)::text,
			not p_new.window_required and num_nonnulls(p_old.window_selector, p_old.window_key_template) = 0),
		('window_key_selector', p_old.window_selector::text, not p_new.window_required),
		('window_key_template', p_old.window_key_template, not p_new.window_required),
		('window_length', p_old.window_length::text, not p_new.window_required),
		('resource_keys', nullif(p_old.resource_keys, '{}')::text, p_new.resource_keys is null),
		('resource_costs', nullif(p_old.resource_costs, '{}')::text, p_new.resource_costs is null),
		('sequence_key', p_old.sequence_key, p_new.sequence_key is null),
		('fairness_key', p_old.fairness_key, p_new.fairness_key is null),
		('max_payload_bytes', p_old.max_payload_bytes::text, p_new.max_payload_bytes is null),
		('timeout', p_old.timeout::text, p_new.timeout is null),
		('expires_after', p_old.expires_after::text, p_new.expires_after is null)
	) a (name, old, is_removed)
	where a.is_removed and a.old is not null
		and not exists (select from jsonb_object_keys(v_given) k where pgqueue._type_setting(k) = pgqueue._type_setting(a.name));
	return 'type ' || to_jsonb(p_old.name)::text || ': this declaration has removed what it omits: ' || v_removed
		|| '. To keep a setting, repeat it in every declaration of the type, or in SQL pass known_settings => ''{}''';
end
$$;
