-- Returns task_type.former_keys for a declaration that turns p_old into p_new. It has these members, or is null if it has none:
--
-- active_key, window_key: up to five earlier declarations of that key, newest first. Each has a template or a selector, and may have:
--   release: the number of the release that replaced it. Without one, only a template with several paths is kept, because stored keys may
--     have its escapes.
--   accepted: true while that release is in force, so enqueues may still come from the other one. It needs another prefix than the
--     declared template, which keeps the old keys and the new ones apart.
-- since: for each key whose template has several paths, when that was declared. Schema 38 did not record it.
-- escapes: for each key that has had such a template and now has none, what _may_have_escapes needs.
-- affects_enqueues: true if there are escapes, or a declaration is accepted. Lookups always use the earlier templates.
create or replace function pgqueue._former_keys(p_old pgqueue.task_type, p_new pgqueue.task_type, p_release bigint, p_now timestamptz)
returns jsonb
language plpgsql
stable
as $$
declare
	v_several_paths constant text := '[}].*[{]';
	v_result jsonb := '{}'::jsonb;
	v_since jsonb := '{}'::jsonb;
	v_key record;
	v_changed boolean;
	v_prefix text;
	v_former jsonb;
	v_accepted boolean;
	v_templates text[];
	v_escapes jsonb := '{}'::jsonb;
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
		if v_changed and v_key.old <> '{}' then
			v_former := (v_key.old || jsonb_strip_nulls(jsonb_build_object('release', p_release))) || v_former;
		end if;
		select jsonb_agg(f.entry || case when f.accepted then jsonb '{"accepted": true}' else '{}' end order by f.ordinal),
			v_accepted or bool_or(f.accepted), array_agg(f.entry ->> 'template')
		into v_former, v_accepted, v_templates
		from (
			select e.entry - 'accepted' as entry, e.ordinal,
				-- A call without a number, such as an operator's, ends no rollout unless it changes the key.
				p.prefix <> v_prefix
					and coalesce((e.entry ->> 'release')::bigint = p_release, e.entry ? 'accepted' and not v_changed) as accepted
			from jsonb_array_elements(v_former) with ordinality e (entry, ordinal)
			cross join lateral pgqueue._key_prefix(e.entry ->> 'template') p (prefix)
			where e.entry - '{release,accepted}'::text[] <> v_key.new and (e.entry ? 'release' or e.entry ->> 'template' ~ v_several_paths)
			order by e.ordinal
			limit 5
		) f;
		v_result := v_result || jsonb_build_object(v_key.what, v_former);
		if v_key.template ~ v_several_paths then
			v_since := v_since || jsonb_build_object(v_key.what,
				case when v_changed then to_jsonb(p_now) else p_old.former_keys -> 'since' -> v_key.what end);
		elsif v_key.template is null then
			v_escapes := v_escapes || jsonb_build_object(v_key.what, pgqueue._template_escapes(v_templates));
		end if;
	end loop;
	v_escapes := nullif(jsonb_strip_nulls(v_escapes), '{}');
	return nullif(jsonb_strip_nulls(v_result || jsonb_build_object('since', nullif(jsonb_strip_nulls(v_since), '{}'), 'escapes', v_escapes,
		'affects_enqueues', nullif(v_accepted or v_escapes is not null, false))), '{}');
end
$$;
