package sql

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// writeExtensionFiles writes the extension files for the loaded migrations to the server's extension directory. releases lists the schema
// versions from which the extension can be updated.
func (s testDB) writeExtensionFiles(t testing.TB, loaded []migration, releases []int) {
	t.Helper()
	files, err := files(loaded, releases)
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		path := filepath.Join(s.extension, name)
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := os.Remove(path); err != nil && !os.IsNotExist(err) {
				t.Error(err)
			}
		})
	}
}

// detachFromExtension detaches all objects from the pgqueue extension and drops the empty extension. pg_dump omits the definitions of
// extension members, so this makes the objects appear in a dump.
func detachFromExtension(t testing.TB, conn *pgx.Conn) {
	t.Helper()
	execute(t, conn, `do $$
		declare v_member text;
		begin
			for v_member in
				select i.type || ' ' || i.identity
				from pg_depend d cross join lateral pg_identify_object(d.classid, d.objid, 0) i
				where d.refclassid = 'pg_extension'::regclass and d.deptype = 'e' and d.refobjid = (select oid from pg_extension where extname = 'pgqueue')
					-- From PostgreSQL 17 on, array and row types are members too, and leave with their parent.
					and not exists (select from pg_depend o where (o.classid, o.objid, o.objsubid, o.deptype) = (d.classid, d.objid, 0, 'i'))
			loop
				execute 'alter extension pgqueue drop ' || v_member;
			end loop;
			drop extension pgqueue;
		end $$`)
}

// fill puts rows into every pgqueue table. It also makes the role "shop" an admin, and the role "tenant" a producer in namespace "b".
func (s testDB) fill(t testing.TB) {
	t.Helper()
	execute(t, s.as("postgres").connect(t), `do $$ begin create role shop; create role tenant; exception when duplicate_object or unique_violation then null; end $$`)
	execute(t, s.connect(t), `
		select pgqueue.declare_task('charge', queue => 'billing');
		select pgqueue.declare_task('charge', queue => 'billing', priority => 1, release => 1);
		select pgqueue.report_handlers('{index}', '{500}', '{1 minute}');
		select pgqueue.pause_queue('billing');
		select pgqueue.enqueue_unique('send', '{"to": "a"}', active_key => 'a', window_key => 'w', window_length => '1 day');
		select pgqueue.set_fairness_weight('tenant:*', 2);
		select pgqueue.enqueue('fails', fairness_key => 'tenant:1');
		select pgqueue.enqueue('ordered', queue => 'billing', sequence_key => 's');
		select pgqueue.declare_scope('api:*', rate => 10, per => '1 second');
		select pgqueue.enqueue('call', resource_keys => '{api:acme}');
		with opened as materialized (select pgqueue.open_lease('worker 1') as id),
			claimed as materialized (select c.* from opened, pgqueue.claim(opened.id, max_tasks => 3) c)
		select pgqueue.fail(id, lease_number, 'broken', log => '"trying"') from claimed where name = 'fails';
		select pgqueue.declare_schedule('report', '{"task_name": "report"}', '@daily');
		select pgqueue.enqueue_many('[{"task_name": "first"}, {"task_name": "second", "after": [1]}]');
		select pgqueue.set_retention('1 day');
		select pgqueue.set_audit_retention('1 year');
		select pgqueue.pause_tasks('held'), pgqueue.copy_task(r.task_id) from pgqueue.enqueue('held', queue => 'billing') r;
		select pgqueue.prune_step();
		insert into pgqueue.group_check (namespace, task_id, id, as_member) select namespace, id, id, false from pgqueue.task where name = 'second';
		insert into pgqueue.resource_stall (namespace, key, id, lines, created_at) values ('default', 'k', gen_random_uuid(), '{}', now());
		insert into pgqueue.deferred_notification (namespace, transaction_id, channel) values ('default', 1, 'unheard');
		select pgqueue.discard((pgqueue.enqueue('archived', active_key => 'k')).task_id), pgqueue._archive_step('default', 'infinity', 100);
		select pgqueue.discard(r.task_id), pgqueue.retry(r.task_id) from pgqueue.enqueue('retried', queue => 'retried') r;
		select pgqueue.save_step(id, lease_number, 'a'), pgqueue.send_signal('b', task_id => id) from pgqueue.task where name = 'call';
		do $$
		declare
			v_lease uuid := pgqueue.open_lease('busy');
		begin
			perform pgqueue.declare_task('refund', 'refunds'), pgqueue.declare_task('order', on_failure => 'refund', on_failure_discarded => true);
			perform pgqueue.discard(r.task_id) from pgqueue.enqueue('order') r;
			perform pgqueue.declare_scope('busy', rate => 100, per => '1 hour');
			for i in 1 .. 9 loop -- enough for a row in resource_state
				perform pgqueue.enqueue('busy', queue => 'busy', resource_keys => '{busy}', resource_costs => '{"busy": 2}');
				perform pgqueue.complete(id, lease_number) from pgqueue.claim(v_lease, '{busy}');
			end loop;
		end $$;
		select pgqueue._save_position('default', '{none}', null, now(), pgqueue._load_position('default', '{none}', null, now()), 1000);
		select pgqueue.grant_admin('shop');
		select pgqueue.grant_producer('tenant', namespace => 'b')`)
}

// When pgqueue is installed as an extension, pg_dump and a restore preserve the rows of all tables.
// R1: they also preserve the privileges of each role.
func TestExtensionSurvivesDump(t *testing.T) {
	slow.Long(t)
	loaded, err := load()
	if err != nil {
		t.Fatal(err)
	}
	s := newDatabase(t)
	s.writeExtensionFiles(t, loaded, nil)
	execute(t, s.connect(t), "create extension pgqueue")
	s.fill(t)
	wantRestored(t, s)
}

// wantRestored dumps s and restores the dump into a new database. It checks that the copy has the same rows and schema, and still enforces
// active keys and privileges.
func wantRestored(t *testing.T, s testDB) {
	t.Helper()
	text := s.dump(t)
	if empty := regexp.MustCompile(`(?m)^COPY (\S+) .*\n\\\.$`).FindAllStringSubmatch(text, -1); empty != nil || strings.Count(text, "\nCOPY ") < 8 {
		t.Errorf("%d tables in the dump, without rows: %q", strings.Count(text, "\nCOPY "), empty)
	}
	restored := newDatabase(t)
	if stdout, stderr, err := restored.run(t, text, "psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-o", os.DevNull); err != nil || stderr != "" {
		t.Fatalf("restore: %v\n%s%s", err, stdout, stderr)
	}
	wantSameDump(t, "restored", restored.dump(t), text)
	conn := restored.connect(t)
	if got := value[string](t, conn, "select disposition::text from pgqueue.enqueue_unique('send', active_key => 'a')"); got != "REUSED" {
		t.Errorf("the key that a restored task holds is answered with %s", got)
	}
	tenant := restored.as("postgres").connect(t)
	execute(t, tenant, "set role tenant")
	execute(t, tenant, "select pgqueue.enqueue('send', namespace => 'b')")
	if _, err := tenant.Exec(t.Context(), "select pgqueue.enqueue('send', namespace => 'a')"); err == nil || !strings.Contains(err.Error(), "may not call pgqueue.enqueue") {
		t.Errorf("R1: a role that was granted one namespace enqueues into another after a restore: %v", err)
	}
	detachFromExtension(t, conn)
	original := s.connect(t)
	detachFromExtension(t, original)
	wantSameDump(t, "the schema after the restore", restored.dump(t, "--schema-only"), s.dump(t, "--schema-only"))
}

// If pgqueue is installed as an extension, the install and upgrade scripts fail, and so does Migrate if the extension is older. Dropping
// the extension leaves nothing behind. Conversely, the extension cannot be created over a schema that Migrate installed.
func TestExtensionExcludesOtherInstallMethods(t *testing.T) {
	slow.Long(t)
	loaded, err := load()
	if err != nil {
		t.Fatal(err)
	}
	s := newDatabase(t)
	empty := s.dump(t)
	s.writeExtensionFiles(t, loaded, nil)
	conn := s.connect(t)
	execute(t, conn, "create extension pgqueue")
	const want = "alter extension pgqueue update"
	if _, _, err := migrateVersions(t.Context(), conn, nextRelease(t, loaded), nil); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Migrate of the next release: %v, want %q", err, want)
	}
	for name, script := range map[string]string{"install": must(t)(Script()), "upgrade": must(t)(UpgradeScript(1))} {
		if _, err := conn.Exec(t.Context(), script); err == nil || !strings.Contains(fmt.Sprint(err, hint(err)), want) {
			t.Errorf("%s: %v, want %q", name, err, want)
		}
	}
	execute(t, conn, "drop extension pgqueue")
	wantSameDump(t, "drop extension", s.dump(t), empty)

	if err := Migrate(t.Context(), conn); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Exec(t.Context(), "create extension pgqueue"); err == nil || !strings.Contains(hint(err), "keep using pgqueue migrate") {
		t.Errorf("create extension over an installation: %v, %s", err, hint(err))
	}
}

// Migrate succeeds on an extension that needs no upgrade, and creates or drops none of its objects.
func TestMigrateAcceptsCurrentExtension(t *testing.T) {
	slow.Long(t)
	loaded, s := mustLoad(t), newDatabase(t)
	s.writeExtensionFiles(t, loaded, nil)
	conn := s.connect(t)
	execute(t, conn, "create extension pgqueue")
	const functions = "select md5(string_agg(p.oid || p.prosrc, '' order by p.oid)) from pg_proc p where p.pronamespace = 'pgqueue'::regnamespace"
	for _, step := range []struct {
		change, note string
		program      []migration
	}{
		{"select", "", loaded},
		{"select", "", loaded[:len(loaded)-1]},
		{"create function pgqueue._retired_1() returns int return 1; alter extension pgqueue add function pgqueue._retired_1", "", loaded},
		{"update pgqueue.schema_migration set version = 44", "rows copied from schema 44", loaded},
		{"alter extension pgqueue drop function pgqueue.cron_warning; drop function pgqueue.cron_warning", "as an extension", loaded},
	} {
		execute(t, conn, step.change)
		var unchanged, notes string
		if err := conn.QueryRow(t.Context(), functions).Scan(&unchanged); err != nil {
			t.Fatal(err)
		}
		before, after, err := migrateVersions(t.Context(), conn, step.program, func(text string) { notes += text })
		if err != nil || before != len(loaded) || after != before || !strings.Contains(notes, step.note) || step.note == "" && notes != "" {
			t.Errorf("after %s: versions %d and %d, notes %q, error %v", step.change, before, after, notes, err)
		}
		wantResult(t, conn, functions, unchanged)
		wantResult(t, conn, "select version from "+VersionTable, fmt.Sprint(len(loaded)))
	}
}

func hint(err error) string {
	var failed *pgconn.PgError
	if !errors.As(err, &failed) {
		return ""
	}
	return failed.Hint
}

// Only the schema's owner may update the extension. New functions would otherwise belong to another role, and the owner's existing
// functions would have no privilege to call them.
func TestExtensionUpdateByAnotherRole(t *testing.T) {
	slow.Long(t)
	loaded, err := load()
	if err != nil {
		t.Fatal(err)
	}
	s := newDatabase(t)
	s.writeExtensionFiles(t, loaded, nil)
	execute(t, s.connect(t), "create extension pgqueue")
	s.writeExtensionFiles(t, nextRelease(t, loaded), []int{len(loaded)})
	superuser := s.as("postgres").connect(t)
	if _, err := superuser.Exec(t.Context(), "alter extension pgqueue update"); err == nil || !strings.Contains(err.Error(), "belongs to role owner") {
		t.Errorf("the update by a superuser: %v", err)
	}
	execute(t, superuser, "set role owner")
	execute(t, superuser, "alter extension pgqueue update")
}
