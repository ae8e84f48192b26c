package sql

import (
	"slices"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// Uninstall removes every object that the installation created, and every privilege that pgqueue's functions granted.
func TestUninstall(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newDatabase(t)
	conn := s.connect(t)
	if _, installed, err := LookInside(t.Context(), conn); err != nil || installed {
		t.Errorf("an empty database: installed is %t, %v", installed, err)
	}
	empty := s.dump(t)
	if err := Migrate(t.Context(), conn); err != nil {
		t.Fatal(err)
	}
	s.fill(t)
	execute(t, conn, "select pgqueue.claim(pgqueue.open_lease('worker 2'), max_tasks => 1)")
	want := Contents{Tasks: 21, Pending: 10, Running: 3}
	if found, installed, err := LookInside(t.Context(), conn); err != nil || !installed || found != want {
		t.Errorf("the database has %+v, installed %t, %v; want %+v", found, installed, err, want)
	}
	if left, err := Uninstall(t.Context(), conn, nil); err != nil || len(left) > 0 {
		t.Errorf("left: %q, %v", left, err)
	}
	wantSameDump(t, "uninstalled", s.dump(t), empty)
	if _, err := Uninstall(t.Context(), conn, nil); err == nil || !strings.Contains(err.Error(), "no schema pgqueue") {
		t.Errorf("once more: %v", err)
	}
}

// Uninstall fails, and drops nothing, if a user's object depends on the pgqueue schema.
func TestUninstallFailsWithDependentObjects(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s := newDatabase(t)
	conn := s.connect(t)
	if err := Migrate(t.Context(), conn); err != nil {
		t.Fatal(err)
	}
	for create, want := range map[string]string{
		"view mine as select id from pgqueue.task_view":                                                  "view public.mine",
		"materialized view mine as select id from pgqueue.task":                                          "materialized view public.mine",
		"table mine (id int, state pgqueue.task_status)":                                                 "column state of table public.mine",
		"table mine (namespace text, id uuid, foreign key (namespace, id) references pgqueue.task_live)": "on table public.mine",
		"function mine(pgqueue.receipt) returns int language sql as 'select 1'":                          "function public.mine(pgqueue.receipt)",
		"domain mine as pgqueue.task_status":                                                             "type public.mine",
	} {
		execute(t, conn, "create schema if not exists public; create "+strings.Replace(create, "mine", "public.mine", 1))
		if _, err := Uninstall(t.Context(), conn, nil); err == nil || !strings.Contains(err.Error(), "depend on pgqueue: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", create, err, want)
		}
		execute(t, conn, "select from pgqueue.task_view") // The schema must still exist.
		kind, _, _ := strings.Cut(create, " mine")
		execute(t, conn, "drop "+kind+" public.mine")
	}

	user := s.connect(t)
	execute(t, user, "begin; select from pgqueue.task")
	if _, err := conn.Exec(t.Context(), strings.Replace(must(t)(UninstallScript()), lockTimeout, "10ms", 1)); err == nil || !strings.Contains(err.Error(), "the queue is in use") {
		t.Errorf("while somebody works with it: %v", err)
	}
	execute(t, user, "commit")
	if _, err := Uninstall(t.Context(), conn, nil); err != nil {
		t.Error(err)
	}
}

// Uninstall also drops the foreign server pgqueue_loopback, which docs/reference/isolation.md describes, if the current role may drop it.
func TestUninstallLoopback(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s := newDatabase(t)
	superuser, owner := s.as("postgres").connect(t), s.connect(t)
	execute(t, superuser, `create schema if not exists public; create extension dblink schema public;
		create server pgqueue_loopback foreign data wrapper dblink_fdw options (dbname 'app', connect_timeout '2');
		create user mapping for owner server pgqueue_loopback options (user 'pgqueue_fresh_read')`)
	if err := Migrate(t.Context(), owner); err != nil {
		t.Fatal(err)
	}
	if left, err := Uninstall(t.Context(), owner, nil); err != nil || !slices.Equal(left, []string{"foreign server pgqueue_loopback"}) {
		t.Errorf("by another than its owner: left is %q, %v", left, err)
	}
	if err := Migrate(t.Context(), owner); err != nil {
		t.Fatal(err)
	}
	execute(t, superuser, "alter server pgqueue_loopback owner to postgres")
	if left, err := Uninstall(t.Context(), superuser, nil); err != nil || len(left) > 0 {
		t.Errorf("by a superuser: left is %q, %v", left, err)
	}
}

// Uninstall and its script name the functions and triggers that will fail, but go ahead, because they work again after an install.
func TestUninstallNamesCallers(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newMigratedDatabase(t)
	conn := s.connect(t)
	execute(t, conn, `create schema app; create table app.orders (id int);
		create function app."Send it"() returns void language plpgsql as $$ begin perform "pgqueue".ENQUEUE('send'); end $$;
		create function app.on_order() returns trigger language plpgsql as $$ begin perform app."Send it"(); return null; end $$;
		create trigger invoice after insert on app.orders execute function app.on_order();
		create function app.tally() returns bigint language sql set search_path = pgqueue as 'select count(*) from task_view';
		create function app.total() returns bigint return (select app.tally() + count(*) from app.orders);
		create function app.unrelated() returns text language sql as $$ select current_setting('pgqueue.notify') || 'my_pgqueue.enqueue' $$`)
	want := []string{
		`function app."Send it"() uses schema pgqueue and fails without it`,
		"function app.on_order() uses schema pgqueue and fails without it; it is run by trigger invoice on table app.orders",
		"function app.tally() uses schema pgqueue and fails without it; it is run by function app.total()",
		"function app.total() uses schema pgqueue and fails without it",
	}
	execute(t, s.connect(t), "begin; lock table app.orders") // The search must not wait for the application's tables.
	execute(t, conn, "begin; set local search_path = app")
	var notes []string
	_, err := Uninstall(t.Context(), conn, func(text string) { notes = append(notes, text) })
	if slices.Sort(notes); err != nil || !slices.Equal(notes, want) {
		t.Errorf("got %q, %v, want %q", notes, err, want)
	}
	wantResult(t, conn, "select current_setting('search_path')", "app")
	execute(t, conn, "rollback")
	if _, stderr, err := s.run(t, must(t)(UninstallScript()), "psql", "-Xq", "-v", "ON_ERROR_STOP=1"); err != nil || !strings.Contains(stderr, want[1]) {
		t.Errorf("the script: %v\n%s", err, stderr)
	}
}
