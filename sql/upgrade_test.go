package sql

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// nextRelease returns loaded plus two migrations that simulate a future release. They add a table, a type, a column and a function, and
// change the comment on an existing function.
func nextRelease(t testing.TB, loaded []migration) []migration {
	t.Helper()
	next := slices.Clone(loaded)
	installing := slices.IndexFunc(next, func(m migration) bool { return m.functions != "" })
	functions := next[installing].functions
	next[installing].functions, next[installing].text = "", migrationPrelude+strings.ReplaceAll(next[installing].source, functionsPlaceholder, "")
	const end = "\n-- Revoke PUBLIC's privileges, which"
	if strings.Count(functions, end) != 1 || strings.Count(functions, "'Grants a role all") != 1 {
		t.Fatal("install.sql has changed: this test puts a function before its end, and changes a comment")
	}
	functions = strings.Replace(functions, "'Grants a role all", "'Changed. Grants a role all", 1)
	functions = strings.Replace(functions, end, `
create or replace function pgqueue.made_up() returns pgqueue.made_up_answer language sql security definer as 'select null::pgqueue.made_up_answer';`+end, 1)
	tables := `create table pgqueue.made_up_table (namespace text collate "C" primary key);
create type pgqueue.made_up_answer as (one integer);
alter table pgqueue.task add column made_up integer;`
	return append(next,
		migration{name: fmt.Sprintf("%03d_next_tables.sql", len(loaded)+1), source: tables, text: migrationPrelude + tables},
		migration{name: fmt.Sprintf("%03d_next_functions.sql", len(loaded)+2), source: functionsPlaceholder, text: migrationPrelude + functions, functions: functions})
}

// Upgrading a database that has tasks and granted roles gives the same result, including role privileges (R1), with Migrate, with the
// upgrade script and with "alter extension".
func TestUpgradeMethodsGiveTheSameSchema(t *testing.T) {
	slow.Long(t)
	loaded, err := load()
	if err != nil {
		t.Fatal(err)
	}
	next := nextRelease(t, loaded)
	inUse := func(t *testing.T) testDB {
		s := newDatabase(t)
		if err := migrateTo(t.Context(), s.connect(t), loaded, nil); err != nil {
			t.Fatal(err)
		}
		s.fill(t)
		return s
	}
	migrated := inUse(t)
	if err := migrateTo(t.Context(), migrated.connect(t), next, nil); err != nil {
		t.Fatal(err)
	}
	want := migrated.dump(t, "--schema-only")
	for _, part := range []string{"GRANT ALL ON FUNCTION pgqueue.made_up() TO shop", "REVOKE ALL ON FUNCTION pgqueue.made_up() FROM PUBLIC",
		"REVOKE ALL ON TYPE pgqueue.made_up_answer FROM PUBLIC", "'Changed. Grants a role"} {
		if !strings.Contains(want, part) {
			t.Errorf("the upgrade made no %q", part)
		}
	}

	t.Run("script", func(t *testing.T) {
		s := inUse(t)
		published, err := files(next, []int{1, len(loaded), len(next)})
		if err != nil {
			t.Fatal(err)
		}
		s.psql(t, published[fmt.Sprintf("pgqueue-upgrade-%d.sql", len(loaded))])
		wantSameDump(t, "upgraded by psql", s.dump(t, "--schema-only"), want)
		if version := value[int](t, s.connect(t), "select pgqueue.schema_version()"); version != len(next) {
			t.Errorf("version %d, want %d", version, len(next))
		}
	})

	t.Run("extension", func(t *testing.T) {
		s := newDatabase(t)
		conn := s.connect(t)
		s.writeExtensionFiles(t, loaded, nil)
		execute(t, conn, "create extension pgqueue")
		s.fill(t)
		s.writeExtensionFiles(t, next, []int{len(loaded)})
		execute(t, conn, "alter extension pgqueue update")
		execute(t, conn, "insert into pgqueue.made_up_table values ('a')")
		tenant := s.as("postgres").connect(t)
		execute(t, tenant, "set role tenant")
		if _, err := tenant.Exec(t.Context(), "select pgqueue.enqueue('send', namespace => 'a')"); err == nil {
			t.Error("R1: between the update and renew_grants, a role that was granted one namespace enqueues into another")
		}
		if n := value[int](t, conn, "select pgqueue.renew_grants()"); n != 2 {
			t.Errorf("renew_grants renews %d roles, want 2", n)
		}
		if version := value[int](t, conn, "select pgqueue.schema_version()"); version != len(next) {
			t.Errorf("version %d, want %d", version, len(next))
		}
		wantRestored(t, s)
		wantSameDump(t, "upgraded extension", s.dump(t, "--schema-only"), want)
	})
}

// A service may call Migrate at startup under its own role. It must still start once the owner has installed the next release.
func TestMigrateByGrantedRoleAfterUpgrade(t *testing.T) {
	slow.Long(t)
	s := newMigratedDatabase(t)
	owner := s.connect(t)
	execute(t, owner, "select pgqueue.grant_producer('pg_monitor', namespace => 'shop')")
	service := s.as("postgres").connect(t)
	execute(t, service, "set role pg_monitor")
	if err := Migrate(t.Context(), service); err != nil {
		t.Errorf("before the upgrade: %v", err)
	}
	execute(t, owner, "revoke all on pgqueue.schema_compatibility from pg_monitor") // as with the grants of schema 38
	if err := migrateTo(t.Context(), owner, nextRelease(t, mustLoad(t)), nil); err != nil {
		t.Fatal(err)
	}
	if err := Migrate(t.Context(), service); err != nil {
		t.Errorf("after the upgrade: %v", err)
	}
	wantResult(t, owner, "select count(*) from pgqueue._diagnose_privileges()", "0")

	execute(t, owner, "update pgqueue.schema_compatibility set breaking_version = pgqueue.schema_version()")
	if err := Migrate(t.Context(), service); !errors.Is(err, ErrSchemaTooNew) {
		t.Errorf("after an incompatible upgrade: %v, want ErrSchemaTooNew", err)
	}
}

// Migrate installs or upgrades the schema only as the role that owns it, and rejects even a superuser. Otherwise new functions would belong
// to another role. The existing functions run as the schema's owner, who would have no privilege to call the new ones.
func TestMigrateByAnotherRole(t *testing.T) {
	slow.Long(t)
	loaded, err := load()
	if err != nil {
		t.Fatal(err)
	}
	s := newDatabase(t)
	superuser := s.as("postgres").connect(t)
	execute(t, superuser, "create schema pgqueue authorization owner")
	if err := Migrate(t.Context(), superuser); err == nil || !strings.Contains(err.Error(), `belongs to role "owner"`) {
		t.Errorf("an installation by a superuser in a schema of another: %v", err)
	}
	if err := Migrate(t.Context(), s.connect(t)); err != nil {
		t.Fatal(err)
	}
	if err := Migrate(t.Context(), superuser); err != nil {
		t.Errorf("nothing to do: %v", err)
	}
	next := nextRelease(t, loaded)
	if err := migrateTo(t.Context(), superuser, next, nil); err == nil || !strings.Contains(err.Error(), `belongs to role "owner"`) {
		t.Errorf("an upgrade by a superuser: %v", err)
	}
	execute(t, superuser, "set role owner")
	if err := migrateTo(t.Context(), superuser, next, nil); err != nil {
		t.Error(err)
	}
	if owners := value[int](t, superuser, "select count(distinct proowner) from pg_proc where pronamespace = 'pgqueue'::regnamespace"); owners != 1 {
		t.Errorf("the functions have %d owners", owners)
	}
}
