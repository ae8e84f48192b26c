-- Reports live workers whose declarations differ from the stored ones, declarations that a program has overridden, and those that were
-- ignored in the last 10 minutes. It returns at most three findings about workers, and three others.
create or replace function pgqueue._diagnose_declarations(p_namespace text, p_now timestamptz)
returns setof pgqueue.finding
language plpgsql
stable
as $$
declare
	v_since constant timestamptz := p_now - interval '10 minutes';
	v_row record;
begin
	for v_row in
		select l.declaration_conflict, min(l.worker) as worker, count(distinct l.worker) as workers
		from pgqueue.lease l
		where l.namespace = p_namespace and l.closed_at is null and l.expires_at > p_now and l.declaration_conflict is not null
		group by 1 order by 1 limit 3
	loop
		return next row('declarations', 'WARNING', p_namespace,
			format('The stored declarations are not those of worker %s%s: %s.', to_jsonb(v_row.worker),
				' and ' || nullif(v_row.workers - 1, 0) || ' more', v_row.declaration_conflict),
			'That is normal for old workers during a rollout. Otherwise withdraw the other release or, if it has no number, restart one '
			'replica of the current release. Release numbers keep old replicas from replacing declarations.', null)::pgqueue.finding;
	end loop;
	for v_row in
		select d.kind, d.name, d.release, d.overridden_by, d.ignored_release from pgqueue.declaration d
		where d.namespace = p_namespace and d.conflict_at > v_since
		order by d.conflict_at desc, d.kind, d.name limit 3
	loop
		if v_row.overridden_by = 'program' then
			continue when pgqueue._is_withdrawn(p_namespace, v_row.release);
			return next row('declarations', 'WARNING', p_namespace,
				format('A program without a release number has replaced %s %s of release %s.', v_row.kind, to_jsonb(v_row.name),
					v_row.release),
				format('`select pgqueue.restore_declaration(%L, %L, %L)`, and give that program a release number.', v_row.kind, v_row.name,
					p_namespace), null)::pgqueue.finding;
		elsif pgqueue._is_withdrawn(p_namespace, v_row.ignored_release) then
			return next row('declarations', 'WARNING', p_namespace,
				format('Release %s is withdrawn, but has tried to declare %s %s.', v_row.ignored_release, v_row.kind, to_jsonb(v_row.name)),
				format('That is normal during a rollback. If it is being deployed again: `select pgqueue.withdraw_release(%s, true, %L)`.',
					v_row.ignored_release, p_namespace), null)::pgqueue.finding;
		elsif pgqueue._release_refusal(p_namespace, v_row.ignored_release, v_row.release) is not null then
			return next row('declarations', 'WARNING', p_namespace,
				format('Release %s has tried to replace %s %s of release %s.', v_row.ignored_release, v_row.kind, to_jsonb(v_row.name),
					v_row.release),
				format('That is normal during a rollout. If this is a rollback: `select pgqueue.withdraw_release(%s, namespace => %L)`.',
					v_row.release, p_namespace), null)::pgqueue.finding;
		end if;
	end loop;
end
$$;
