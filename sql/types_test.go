package sql

import (
	"fmt"
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
)

func TestR1_RolesUsePublicTypes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newMigratedDatabase(t)
	owner, conn, role := s.connect(t), s.as("postgres").connect(t), s.name+" On call"
	execute(t, conn, fmt.Sprintf("create role %q; set role %[1]q", role))
	execute(t, owner, fmt.Sprintf("select pgqueue.grant_admin('%s')", role))
	const save = `create temp table receipts as select r, r.* from pgqueue.enqueue('send') r;
		create temp table tasks as select t, t.* from pgqueue.task_view t; discard temp`
	execute(t, conn, save)
	wantResult(t, conn, `select string_agg(proname, ', ') from pg_proc, unnest(proargtypes::oid[] || prorettype) t
		where pronamespace = 'pgqueue'::regnamespace and has_function_privilege(oid, 'execute') and not has_type_privilege(t, 'usage')`, "null")
	wantResult(t, conn, "select has_type_privilege('pgqueue._request', 'usage') or has_type_privilege('pgqueue.task', 'usage')", "false")

	// A restore gives row types back to PUBLIC, and a grant to any role takes them away again.
	execute(t, owner, fmt.Sprintf(`revoke all on type pgqueue.task_view from %q; grant usage on type pgqueue.task_view to public;
		select pgqueue.grant_reader('pg_monitor')`, role))
	execute(t, conn, save)

	execute(t, owner, fmt.Sprintf("select pgqueue.revoke_grants('%s')", role))
	execute(t, conn, fmt.Sprintf("reset role; drop role %q", role)) // fails if any privilege is left
}

// No migration may fail because users store or select values of a public type, nor drop their columns. Existing grants gain the types.
func TestUpgradeKeepsUsesOfPublicTypes(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	const firstFrozen = 13
	for _, version := range releases(released) {
		if version < firstFrozen || version == len(mustLoad(t)) {
			continue
		}
		conn := newDatabase(t).connect(t)
		execute(t, conn, "create schema pgqueue; create schema saved;"+must(t)(script{}.render("version table")))
		for _, m := range mustLoad(t)[:version] {
			execute(t, conn, m.text)
		}
		execute(t, conn, must(t)(script{Version: version}.render("set version")))
		execute(t, conn, "insert into pgqueue.role_grant (namespace, role_name, kind) values ('', 'pg_monitor', 'READER')")
		execute(t, conn, value[string](t, conn, `select string_agg(format('create table saved.%s (v pgqueue.%1$s);', t.typname)
				|| case c.relkind when 'v' then format('create view saved.of_%s as table pgqueue.%1$s;', t.typname)
					when 'c' then format('create table saved.of_%s of pgqueue.%1$s;', t.typname) else '' end, '')
			from pg_type t left join pg_class c on c.oid = t.typrelid
			where t.typnamespace = 'pgqueue'::regnamespace and t.typname !~ '^_' and (coalesce(c.relkind, 'c') in ('c', 'v') or t.typname = 'attempt')`))
		const columns = "select table_name, column_name from information_schema.columns where table_schema = 'saved'"
		execute(t, conn, "create temp table before as "+columns)
		mustMigrate(t, conn, mustLoad(t))
		wantResult(t, conn, "select count(*) from (table before except "+columns+") lost", "0") // a typed table gains its type's new columns
		wantResult(t, conn, "select has_type_privilege('pg_monitor', 'pgqueue.task_status', 'usage')", "true")
	}
}
