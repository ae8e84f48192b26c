-- Checks what the declaration of a whole type removes by omitting it. Raises an error if that is a key which the database builds, because
-- other programs may rely on it. A numbered declaration may remove a key that an earlier or later release has declared. Warns of any other
-- setting. p_arguments: the call's, as a JSON object, with its release. p_old, p_new: the type before and after the call.
create or replace function pgqueue._check_omissions(p_arguments jsonb, p_old pgqueue.task_type, p_new pgqueue.task_type)
returns void
language plpgsql
volatile
as $$
declare
	v_given constant jsonb := jsonb_strip_nulls(p_arguments);
	v_namespace constant text := p_old.namespace;
	v_name constant text := p_old.name;
	v_history jsonb;
	v_key record;
	v_removed text;
begin
	if v_given ? 'release' then
		select d.history into v_history from pgqueue.declaration d where d.namespace = v_namespace and d.name = v_name and d.kind = 'type';
	end if;
	select k.argument, k.value, pgqueue._type_setting(k.argument) as setting into v_key
	from (values
		('active_key_selector', to_jsonb(p_old.active_selector), num_nonnulls(p_new.active_selector, p_new.active_key_template)),
		('active_key_template', to_jsonb(p_old.active_key_template), num_nonnulls(p_new.active_selector, p_new.active_key_template)),
		('window_key_selector', to_jsonb(p_old.window_selector), num_nonnulls(p_new.window_selector, p_new.window_key_template)),
		('window_key_template', to_jsonb(p_old.window_key_template), num_nonnulls(p_new.window_selector, p_new.window_key_template)),
		('resource_keys', to_jsonb(nullif(p_old.resource_keys, '{}')), num_nonnulls(p_new.resource_keys)),
		('sequence_key', to_jsonb(p_old.sequence_key), num_nonnulls(p_new.sequence_key)),
		('fairness_key', to_jsonb(p_old.fairness_key), num_nonnulls(p_new.fairness_key))
	) k (argument, value, remaining)
	where k.value is not null and k.remaining = 0
		and not exists (select from jsonb_each(v_history) h where h.value -> k.argument = k.value)
	order by k.argument collate "C" limit 1;
	if found then
		raise exception using errcode = 'PQ009', message = format(
			'type %s: this declaration would remove %s %s, which other programs may rely on. Declare it here too, or remove it first '
			'with: select pgqueue.declare_task(%L, known_settings => ''{%s}'', namespace => %L)',
			to_jsonb(v_name), v_key.argument, v_key.value, v_name, v_key.setting, v_namespace);
	end if;
	select string_agg(distinct s.setting collate "C", ', ' order by s.setting collate "C") into v_removed
	from jsonb_each(to_jsonb(p_old)) o
	cross join pgqueue._type_setting(o.key) s (setting)
	where o.value not in ('null', 'false', '[]', '{}') and to_jsonb(p_new) -> o.key in ('null', 'false')
		and not exists (select from jsonb_object_keys(v_given) k where pgqueue._type_setting(k) = s.setting);
	perform pgqueue._warn_of_omission('type ' || to_jsonb(v_name)::text || ': this declaration has removed what it omits: ' || v_removed
		|| '. To keep a setting, repeat it in every program that declares the whole type');
end
$$;
