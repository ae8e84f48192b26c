-- Revokes PUBLIC's privileges on the functions and types in the schema pgqueue. PostgreSQL grants these privileges by default on new
-- objects, and on all objects after a restore without ACLs (pg_dump --no-acl). There is one exception: as long as any role has a grant for
-- a single namespace, PUBLIC keeps USAGE on the type _namespaced_grants. That privilege is a flag that enables the namespace check in
-- _authorized.
--
-- If pgqueue is installed as an extension, the row types of tables and views are skipped, because pg_dump warns about privileges on them.
create or replace function pgqueue._revoke_public()
returns void
language plpgsql
volatile
as $$
declare
	v_extension constant boolean := exists (select from pg_extension e where e.extname = 'pgqueue');
	v_routine regprocedure;
	v_type regtype;
begin
	for v_routine in
		select p.oid::regprocedure
		from pg_proc p
		where p.pronamespace = 'pgqueue'::regnamespace and has_function_privilege('public', p.oid, 'execute')
	loop
		execute format('revoke all on routine %s from public', v_routine);
	end loop;
	for v_type in
		select t.oid::regtype
		from pg_type t
		cross join lateral aclexplode(coalesce(t.typacl[:], acldefault('T', t.typowner))) a
		left join pg_class c on c.oid = t.typrelid
		where t.typnamespace = 'pgqueue'::regnamespace and t.typtype in ('c', 'd', 'e') and a.grantee = 0
			and (t.typname <> '_namespaced_grants' or not exists (select from pgqueue._grants() g where g.namespace <> ''))
			and not (v_extension and coalesce(c.relkind, 'c') <> 'c')
	loop
		execute format('revoke all on type %s from public', v_type);
	end loop;
end
$$;
