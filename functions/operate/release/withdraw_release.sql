create or replace function pgqueue.withdraw_release(
	release bigint,
	undo boolean default null,
	namespace text default null)
returns void
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "lookup profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('withdraw_release', withdraw_release.namespace);
	v_withdrawn constant boolean := withdraw_release.undo is not true;
	v_key constant text := withdraw_release.release::text;
	v_before boolean;
	v_best bigint;
	v_owner text;
	d pgqueue.declaration;
begin
	perform pgqueue._check_release(withdraw_release.release);
	select r.withdrawn into v_before from pgqueue.app_release r
	where r.namespace = v_namespace and r.number = withdraw_release.release
	for no key update;
	if not found then
		raise exception using errcode = 'PQ009',
			message = format('release %s has declared nothing in namespace %s', v_key, pgqueue._excerpt(to_jsonb(v_namespace)));
	end if;
	update pgqueue.app_release r set withdrawn = v_withdrawn where r.namespace = v_namespace and r.number = withdraw_release.release;
	-- Owners sort before schedules, which is the order in which declare_schedules locks them.
	for d in select o.* from pgqueue.declaration o where o.namespace = v_namespace and o.history ? v_key
		order by o.kind, o.name for no key update loop
		select max(k::bigint) into v_best from jsonb_object_keys(d.history) k where not pgqueue._is_withdrawn(v_namespace, k::bigint);
		-- Do not bring back a schedule whose owner has since declared a list without it.
		v_owner := coalesce(d.history -> v_best::text ->> 'owner', '');
		perform from pgqueue.declaration o where o.namespace = v_namespace and o.name = v_owner and o.kind = 'owner' and o.release > v_best
			and o.release <> withdraw_release.release;
		if not found and v_best <> d.release then
			perform pgqueue._replay_declaration(d, v_best);
		end if;
	end loop;
	if v_before <> v_withdrawn then
		perform pgqueue._audit(v_namespace, 'withdraw_release',
			jsonb_build_object('release', withdraw_release.release, 'undo', withdraw_release.undo));
	end if;
end
$$;
comment on function pgqueue.withdraw_release is
'Rolls back a release''s declarations in one transaction, and ignores those that it makes from now on. Each is declared again as the highest remaining release declared it. One that no other release has made stays, and any release may replace it; list_declarations shows these as withdrawn. It is idempotent. Call it at READ COMMITTED, or it can miss what the release is declaring at that moment.
release: the number to withdraw. undo: reinstate the release and its declarations instead; default false. namespace: default ''default''.
Errors: 22023 bad argument, PQ009 unknown release, and those of the declarations that it repeats.';
