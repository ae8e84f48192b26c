create or replace function pgqueue.restore_declaration(
	kind text,
	name text,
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
	v_namespace text := pgqueue._authorized('restore_declaration', restore_declaration.namespace);
	d pgqueue.declaration;
begin
	perform pgqueue._check_declaration_kind(restore_declaration.kind);
	select o.* into d from pgqueue.declaration o
	where o.namespace = v_namespace and o.name = restore_declaration.name and o.kind = restore_declaration.kind
	for no key update;
	if d.release is null or pgqueue._is_withdrawn(v_namespace, d.release) then
		raise exception using errcode = 'PQ009',
			message = format('no current release has declared %s %s', restore_declaration.kind,
				pgqueue._excerpt(to_jsonb(restore_declaration.name)));
	end if;
	update pgqueue.declaration o set overridden_by = null where o.namespace = v_namespace and o.name = d.name and o.kind = d.kind;
	perform pgqueue._replay_declaration(d, d.release);
	if d.overridden_by is not null then
		perform pgqueue._announce_declaration(v_namespace, d.kind, d.name);
		perform pgqueue._audit(v_namespace, 'restore_declaration', jsonb_build_object('kind', d.kind, 'name', d.name));
	end if;
end
$$;
comment on function pgqueue.restore_declaration is
'Declares something again as its release declared it, after an operator or a program has changed it without a release number.
kind, name: as in list_declarations. namespace: default ''default''.
Errors: 22023 bad argument, PQ009 it has no release or that is withdrawn, and those of the declaration that it repeats.';
