-- Decides whether a declaration takes effect, and records it. Every declaring function calls it after validating its arguments and before
-- locking its subject. See "Releases" in README.md.
--
-- p_release: null for a call without a number, which always takes effect. p_arguments: what _replay_declaration needs to repeat the call.
create or replace function pgqueue._accept_declaration(p_namespace text, p_kind text, p_name text, p_release bigint, p_arguments jsonb)
returns boolean
language plpgsql
volatile
as $$
declare
	v_arguments jsonb;
	v_repeated boolean;
	v_warning text;
	d pgqueue.declaration;
begin
	if p_release is not null then
		perform pgqueue._check_release(p_release);
		insert into pgqueue.app_release (namespace, number, withdrawn)
		values (p_namespace, case when pgqueue._require_primary_key('pgqueue.app_release') then p_release end, false)
		on conflict do nothing;
		-- withdraw_release waits for this lock, so it sees every declaration that the release has made.
		perform from pgqueue.app_release r where r.namespace = p_namespace and r.number = p_release for share;
		insert into pgqueue.declaration (namespace, name, kind)
		values (p_namespace, p_name, case when pgqueue._require_primary_key('pgqueue.declaration') then p_kind end)
		on conflict do nothing;
	end if;
	select o.* into d
	from pgqueue.declaration o
	where o.namespace = p_namespace and o.name = p_name and o.kind = p_kind and coalesce(o.release, p_release) is not null
	for no key update;
	if not found then
		return true;
	end if;
	-- jsonb_strip_nulls would also change a schedule's payload.
	select coalesce(jsonb_object_agg(a.key, a.value), '{}') into v_arguments from jsonb_each(p_arguments) a where a.value <> 'null';
	v_repeated := (d.history -> d.release::text) - 'known_settings' = v_arguments - 'known_settings';
	if not v_repeated then
		v_repeated := pgqueue._comparable_declaration(d.history -> d.release::text) = pgqueue._comparable_declaration(v_arguments);
	end if;
	if p_release is null then
		d.overridden_by := case when v_repeated then null when pgqueue._called_by_operator() then 'operator' else 'program' end;
		d.ignored_release := null;
	elsif pgqueue._release_refusal(p_namespace, p_release, d.release) is not null then
		d.ignored_release := case when v_repeated is not true then p_release end;
	else
		-- An operator's change lasts until the application declares something new.
		d.overridden_by := case when v_repeated and d.overridden_by = 'operator' then 'operator' end;
		d.ignored_release := null;
		d.release := p_release;
		d.history := coalesce(d.history, '{}')
			- array(select k from jsonb_object_keys(d.history - p_release::text) k order by k::bigint desc offset 9)
			|| jsonb_build_object(p_release, v_arguments);
	end if;
	d.conflict_at := case when d.overridden_by = 'program' then 'infinity' when d.ignored_release is not null then pgqueue._now() end;
	update pgqueue.declaration o
	set release = d.release, history = d.history, overridden_by = d.overridden_by, ignored_release = d.ignored_release,
		conflict_at = d.conflict_at
	where o.namespace = p_namespace and o.name = p_name and o.kind = p_kind;
	if p_release is not null then
		v_warning := pgqueue._declaration_warning(p_namespace, p_kind, p_name, p_release);
	end if;
	if v_warning is not null then
		raise warning '%', v_warning;
	end if;
	return v_warning is null;
end
$$;
