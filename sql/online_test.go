package sql

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/internal/slow"
)

func mustLoad(t testing.TB) []migration {
	t.Helper()
	loaded, err := load()
	if err != nil {
		t.Fatal(err)
	}
	return loaded
}

func migrateTo(ctx context.Context, conn *pgx.Conn, loaded []migration, notify func(text string)) error {
	_, _, err := migrateVersions(ctx, conn, loaded, notify)
	return err
}

func mustMigrate(t testing.TB, conn *pgx.Conn, loaded []migration) (notes string) {
	t.Helper()
	if err := migrateTo(t.Context(), conn, loaded, func(text string) { notes += text + "\n" }); err != nil {
		t.Fatal(err)
	}
	return notes
}

// pause is PL/pgSQL that blocks while the test holds advisory lock 1. Tests insert it into a migration or a data repair to suspend the
// upgrade there.
const pause = "set local lock_timeout = 0; perform pg_advisory_xact_lock(1);"

// disruptiveRelease returns the migrations of a made-up next release that is hard to apply while the queue is in use. The release renames
// an internal function that every public function calls, and adds a parameter to several public functions. It also builds an index and
// repairs rows.
func disruptiveRelease(t testing.TB) []migration {
	t.Helper()
	next := nextRelease(t, mustLoad(t))
	last := &next[len(next)-1]
	last.functions = strings.ReplaceAll(last.functions, "pgqueue._authorized(", "pgqueue._permitted(")
	last.functions = regexp.MustCompile(`(create or replace \w+ pgqueue\.(enqueue|queue_stats|pause_queue|maintain_all)\([^)]*)`).
		ReplaceAllString(last.functions, "$1, appended integer default null")
	last.text = migrationPrelude + last.functions
	name := fmt.Sprintf("after/%03d_", len(next))
	err := loadAfterSteps(fstest.MapFS{
		name + "index.sql": {Data: []byte("-- A comment.\ncreate index concurrently made_up_idx on pgqueue.task_live (namespace, made_up);\n")},
		name + "repair.sql": {Data: []byte(`begin
			perform pgqueue._permitted('enqueue', null);
			update pgqueue.task set made_up = 1 where id = (select id from pgqueue.task where made_up is null limit 1);
			if not found then return null; end if;
			if p_position is not null then ` + pause + ` end if;
			return 'true';
		end`)},
	}, next)
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func TestU1_CallsWaitAndRunInTheNewFunctions(t *testing.T) {
	slow.Long(t)
	next := disruptiveRelease(t)
	next[len(next)-2].text += "do $$ begin " + pause + " end $$;"
	published, err := files(next, nil)
	if err != nil {
		t.Fatal(err)
	}
	const directGrant = "grant execute on function pgqueue.queue_stats to tenant with grant option"
	fresh := newDatabase(t)
	mustMigrate(t, fresh.connect(t), next)
	fresh.fill(t)
	execute(t, fresh.connect(t), directGrant)

	for method, statement := range map[string]string{
		"migrate":   "",
		"tern":      "",
		"script":    must(t)(upgradeScript(next, len(next)-2, "upgrade.sql")),
		"extension": "alter extension pgqueue update; select pgqueue.renew_grants()",
	} {
		t.Run(method, func(t *testing.T) {
			s := newDatabase(t)
			conn, holder := s.connect(t), s.connect(t)
			if method == "extension" {
				s.writeExtensionFiles(t, mustLoad(t), nil)
				execute(t, conn, "create extension pgqueue")
				s.writeExtensionFiles(t, next, []int{len(next) - 2})
			} else {
				mustMigrate(t, conn, mustLoad(t))
			}
			s.fill(t)
			execute(t, conn, directGrant)
			callers := map[string]*pgx.Conn{}
			for i, call := range []string{
				"select * from pgqueue.enqueue('waits')", "select * from pgqueue.enqueue_unique('waits', to_jsonb(random()))",
				"select * from pgqueue.queue_stats()", "select pgqueue.pause_queue('other')", "select pgqueue.schema_version()",
			} {
				callers[call] = s.as("postgres").connect(t)
				execute(t, callers[call], "set role shop; prepare call as "+call+"; execute call")
				execute(t, callers[call], "set default_transaction_isolation = "+[]string{"'read committed'", "'repeatable read'"}[i%2])
			}
			if statement != "" {
				s.psql(t, published["pgqueue-prepare-upgrade.sql"])
			}
			execute(t, holder, "select pg_advisory_lock(1)")
			var running errgroup.Group
			running.Go(func() error {
				switch method {
				case "migrate":
					return migrateTo(t.Context(), conn, next, nil)
				case "tern":
					return runTern(t.Context(), conn, next)
				}
				_, err := conn.Exec(t.Context(), statement)
				return err
			})
			waitBehind(t, holder, conn, holder)
			for call, caller := range callers {
				running.Go(func() error {
					if _, err := caller.Exec(t.Context(), "execute call; execute call"); err != nil {
						return fmt.Errorf("%s: %w", call, err)
					}
					return nil
				})
				waitBehind(t, holder, caller, conn)
			}
			execute(t, holder, "select pg_advisory_unlock(1)")
			if err := running.Wait(); err != nil {
				t.Fatal(err)
			}
			if n := value[int](t, conn, "select count(*) from pgqueue.task where name = 'waits'"); n != 6 {
				t.Errorf("%d tasks from 6 enqueues", n)
			}
			if n := value[int](t, conn, "select count(*) from pgqueue.task where made_up is null and name <> 'waits'"); n != 0 {
				t.Errorf("%d tasks were not repaired", n)
			}
			if method == "extension" {
				execute(t, conn, "insert into pgqueue.made_up_table values ('a')")
				wantRestored(t, s)
			}
			wantSameDump(t, method, s.dump(t, "--schema-only"), fresh.dump(t, "--schema-only"))
		})
	}
}

func TestKilledMigrationRunsAgain(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	next := disruptiveRelease(t)
	fresh := newDatabase(t)
	mustMigrate(t, fresh.connect(t), next)
	for phase, obstacle := range map[string]string{
		"tables": "select pg_advisory_lock(1)",
		"index":  "begin isolation level repeatable read; select 1",
		"repair": "select pg_advisory_lock(1)",
	} {
		t.Run(phase, func(t *testing.T) {
			t.Parallel()
			next := slices.Clone(next)
			if phase == "tables" {
				next[len(next)-1].text += "do $$ begin " + pause + " end $$;"
			}
			s := newMigratedDatabase(t)
			conn, holder, killed := s.connect(t), s.connect(t), s.connect(t)
			const enqueue = "set lock_timeout = '30s'; select pgqueue.enqueue('send') from generate_series(1, 3)"
			execute(t, conn, enqueue)
			execute(t, holder, obstacle)
			var running errgroup.Group
			running.Go(func() error { return migrateTo(t.Context(), killed, next, nil) })
			waitBehind(t, conn, killed, holder)
			if phase != "tables" {
				execute(t, conn, enqueue) // an index build or a data repair must not block enqueues
			}
			kill(t, conn, killed)
			if running.Wait() == nil {
				t.Fatal("the killed migration reported success")
			}
			execute(t, conn, enqueue)
			wantResult(t, conn, "select bool_and(severity = 'WARNING' and remedy ~ 'pgqueue migrate')"+upgradeFindings, "true")
			execute(t, holder, "rollback; select pg_advisory_unlock_all()")
			mustMigrate(t, conn, next)
			if n := value[int](t, conn, "select count(*) from pgqueue.task where made_up is null"); n != 0 {
				t.Errorf("%d tasks were not repaired", n)
			}
			wantSameDump(t, phase, s.dump(t, "--schema-only"), fresh.dump(t, "--schema-only"))
		})
	}
}

func TestFailedUpgradeChangesNothing(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s := newMigratedDatabase(t)
	conn := s.connect(t)
	before := s.dump(t)
	next := disruptiveRelease(t)
	next[len(next)-1].text += "do $$ begin perform 1 / 0; end $$;"
	if err := migrateTo(t.Context(), conn, next, nil); err == nil || !strings.Contains(err.Error(), "division by zero") {
		t.Errorf("got %v, want the migration's error", err)
	}
	wantSameDump(t, "after the failure", s.dump(t), before)
}

func TestUnknownSchemaIsRejected(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for change, want := range map[string]string{
		"alter table pgqueue.task drop grouped":                                       "different: task ",
		"alter type pgqueue.task_status add value 'MINE'":                             "different: task_status ",
		"drop table pgqueue.chore":                                                    "different: chore ",
		"drop type pgqueue._request; update pgqueue.schema_migration set version = 3": "different: _batch, ",
	} {
		s := newDatabase(t)
		conn := s.connect(t)
		mustMigrate(t, conn, mustLoad(t)[:4])
		execute(t, conn, change)
		before := s.dump(t)
		_, scriptErr := conn.Exec(t.Context(), must(t)(UpgradeScript(value[int](t, conn, "select version from "+VersionTable))))
		for _, err := range []error{scriptErr, Migrate(t.Context(), conn)} {
			if err == nil || !strings.Contains(err.Error(), "matches no release; missing or "+want) {
				t.Errorf("%s: got %v, want %q", change, err, want)
			}
		}
		wantSameDump(t, change, s.dump(t), before)
	}
}

func TestUpgradeKeepsUsersObjects(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	conn := newMigratedDatabase(t).connect(t)
	const view = "create or replace view public.report as select * from pgqueue.queue_stats()"
	execute(t, conn, view+"; select pgqueue.enqueue('send'); create function pgqueue.mine() returns integer return 1")
	execute(t, conn, "select pgqueue.grant_reader('pg_monitor')")
	next := disruptiveRelease(t)
	if notes := mustMigrate(t, conn, next); !strings.Contains(notes, "view public.report depends on") {
		t.Errorf("the notes do not name the view: %q", notes)
	}
	if n := value[int](t, conn, "select ready + pgqueue.mine() from public.report"); n != 2 {
		t.Errorf("got %d, want 2", n)
	}
	wantResult(t, conn, "select severity from pgqueue.diagnose() where check_name = 'privileges'", "OK")
	execute(t, conn, view)
	mustMigrate(t, conn, next)
	if n := value[int](t, conn, "select count(*) from pg_proc where proname ~ '^_retired_'"); n != 0 {
		t.Errorf("%d retired functions are left", n)
	}
}

// Every public function gets the upgrade barrier (see script/barrier.sql). The upgrade also parses every function's signature correctly, so
// it does not drop and recreate functions whose signature is unchanged.
func TestUpgradeParsesEveryFunction(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	conn := newMigratedDatabase(t).connect(t)
	const functions = "select coalesce(string_agg(proname || ' ' || oid, E'\n' order by oid), '') from pg_proc where pronamespace = 'pgqueue'::regnamespace"
	before := value[string](t, conn, functions)
	execute(t, conn, must(t)(script{}.render("add barrier")))
	if missed := value[string](t, conn, functions+" and prokind = 'f' and proname !~ '^_' and prosrc !~ 'upgrade barrier'"); missed != "" {
		t.Errorf("no barrier in:\n%s", missed)
	}
	mustMigrate(t, conn, nextRelease(t, mustLoad(t)))
	wantSameDump(t, "unchanged functions keep their OIDs", value[string](t, conn, functions+" and proname <> 'made_up'"), before)
}

func TestSignatures(t *testing.T) {
	got, err := signatures(`create or replace function pgqueue.f(
		a numeric(3, 1), -- one, two
		"b" text[] default array['x,y', lower('z')])
returns table (c timestamp with time zone)
language sql`)
	want := []signature{{Name: "f", Defaults: 1, Set: true, Arguments: []argument{{"i", "a", "numeric"}, {"i", "b", "text[]"}, {"t", "c", "timestamp with time zone"}}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	if _, err := signatures("create or replace function pgqueue.f(text) returns void language sql"); err == nil {
		t.Error("an unnamed argument was accepted")
	}
}

func TestMigrateUnderAPublication(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for from := range 5 {
		s := newDatabase(t)
		conn := s.connect(t)
		if from > 0 {
			mustMigrate(t, conn, mustLoad(t)[:from])
		}
		// Recreate the state that releases up to schema 4 left, in which schema_migration has no replica identity. The table has no primary
		// key, so the setting "default" gives it none.
		execute(t, conn, "alter table if exists pgqueue.schema_migration replica identity default")
		execute(t, s.as("postgres").connect(t), "create publication everything for all tables")
		if from == 2 {
			s.mustTern(t, mustLoad(t))
		}
		mustMigrate(t, conn, mustLoad(t))
		if status := value[string](t, conn, "select status::text from pgqueue.enqueue('send')"); status != "READY" {
			t.Errorf("from version %d: status %s", from, status)
		}
	}
}

func TestMigrateLeavesTheSessionAlone(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s := newDatabase(t)
	// Hold tern's advisory lock, as an application does while it runs its own tern migrations. Migrate must not wait for that lock.
	execute(t, s.connect(t), "select pg_advisory_lock(9628173550095224)")
	conn := s.connect(t)
	execute(t, conn, "set search_path = mine; set statement_timeout = '77s'; set app.tenant = 'a'")
	const settings = "select string_agg(name || '=' || setting, E'\n') || current_setting('app.tenant') from pg_settings where name !~ '^plpgsql'"
	before := value[string](t, conn, settings)
	for _, loaded := range [][]migration{mustLoad(t), mustLoad(t), disruptiveRelease(t)} {
		mustMigrate(t, conn, loaded)
		wantSameDump(t, "settings", value[string](t, conn, settings), before)
	}
}

// The SQL in docs/install.md and docs/operate/setup.md that creates the owner role works for an administrator who has CREATEROLE but is not a
// superuser.
func TestInstallAsAdministrator(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for page, owner := range map[string]string{"install": "queue_owner", "operate/setup": "pgqueue_owner"} {
		text, err := os.ReadFile("../docs/" + page + ".md")
		if err != nil {
			t.Fatal(err)
		}
		recipe := regexp.MustCompile("create role " + owner + "[^`]*").FindString(string(text))
		s := newDatabase(t)
		admin := s.as(s.name + "_admin")
		execute(t, s.as("postgres").connect(t), fmt.Sprintf("create role %s login createrole; alter database %s owner to %[1]s", admin.role, s.name))
		admin.psql(t, strings.ReplaceAll(recipe, owner, s.name)+"set role "+s.name+";"+must(t)(Script()))
		if got := value[string](t, s.connect(t), "select nspowner::regrole::text from pg_namespace where nspname = 'pgqueue'"); got != s.name {
			t.Errorf("%s: the schema belongs to %s, want %s", page, got, s.name)
		}
	}
}
