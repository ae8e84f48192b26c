-- Returns task_type.former_keys for a declaration that turns p_old into p_new. It has these members, or is null if it has none:
--
-- active_key, window_key: that key's earlier declarations, newest first, each with its template or selector. One stays for either reason:
--   - Enqueues still accept it. Only the first can be such a one. It then has the number of the release that replaced it, as `release`, and
--     a higher release ends that. A change needs a new prefix for this, which keeps the old keys and the new ones apart.
--   - It is a template with several paths, so stored keys may have its escapes. The last five are kept.
-- since: for each key with such a template, when it was declared. Schema 38 did not record that.
-- affects_enqueues: present if an enqueue needs the earlier declarations. Lookups always do.
create or replace function pgqueue._former_keys(p_old pgqueue.task_type, p_new pgqueue.task_type, p_release bigint, p_now timestamptz)
returns jsonb
language plpgsql
stable
as $$
declare
	v_result jsonb := '{}';
	v_since jsonb := '{}';
	v_key record;
	v_changed boolean;
	v_prefix text;
	v_former jsonb;
begin
	for v_key in
		select k.what, k.template, jsonb_strip_nulls(jsonb_build_object('template', k.template, 'selector', k.selector::text)) as new,
			jsonb_strip_nulls(jsonb_build_object('template', k.old_template, 'selector', k.old_selector::text)) as old
		from (values
			('active_key', p_new.active_key_template, p_new.active_selector, p_old.active_key_template, p_old.active_selector),
			('window_key', p_new.window_key_template, p_new.window_selector, p_old.window_key_template, p_old.window_selector)
		) k (what, template, selector, old_template, old_selector)
	loop
		v_changed := v_key.new <> v_key.old;
		v_prefix := pgqueue._key_prefix(v_key.template);
		v_former := coalesce(p_old.former_keys -> v_key.what, '[]');
		if v_changed or p_release > (v_former -> 0 ->> 'release')::bigint then
			v_former := v_former #- '{0,release}';
		end if;
		if v_changed and v_key.old <> '{}' then
			v_former := (v_key.old || case when p_release is not null and v_prefix <> pgqueue._key_prefix(v_key.old ->> 'template')
				then jsonb_build_object('release', p_release) else '{}' end)
				|| jsonb_path_query_array(v_former, '$[*] ? (@.template != $template)', jsonb_build_object('template',
					coalesce(v_key.template, '')));
		end if;
		v_former := jsonb_path_query_array(jsonb_path_query_array(v_former,
			'$[*] ? (exists (@.release) || @.template like_regex "[}].*[{]" && @.template != $template)',
			jsonb_build_object('template', coalesce(v_key.template, ''))), '$[0 to 4]');
		if v_former <> '[]' then
			v_result := v_result || jsonb_build_object(v_key.what, v_former);
		end if;
		if exists (
			select from jsonb_array_elements(v_former) f
			cross join lateral pgqueue._key_prefix(f ->> 'template') p
			where f ? 'release' or starts_with(p, v_prefix) or starts_with(v_prefix, p)) then
			v_result := v_result || '{"affects_enqueues": true}';
		end if;
		if v_key.template ~ '[}].*[{]' then
			v_since := jsonb_strip_nulls(v_since || jsonb_build_object(v_key.what,
				case when v_changed then to_jsonb(p_now) else p_old.former_keys -> 'since' -> v_key.what end));
		end if;
	end loop;
	return nullif(v_result || jsonb_strip_nulls(jsonb_build_object('since', nullif(v_since, '{}'))), '{}');
end
$$;
