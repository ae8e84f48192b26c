package integration_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// escapeAttemptsSQL makes the role "bound" an admin of the namespace "own". As that role, it creates functions that try to read a task in
// the namespace "other" and to enqueue one there. The functions record their results in escapee.note. The role "second" represents another
// login of the same user, and has no pgqueue grants.
const escapeAttemptsSQL = `
grant "second" to "bound";
select pgqueue.enqueue('secret', '"payload"', namespace => 'other');
select pgqueue.grant_admin('bound', 'own');
create schema escapee authorization "bound";
grant usage on schema escapee to "second";
set role "bound";
create table escapee.note (result text);
create function escapee.escape(integer) returns integer language plpgsql security definer as $$
begin
	begin
		insert into escapee.note select t.payload_start from pgqueue.find_tasks(namespace => 'other') f, pgqueue.list_tasks(f.task_ids, 'other') t;
	exception when others then
		insert into escapee.note values (sqlstate);
	end;
	begin
		insert into escapee.note select r.disposition from pgqueue.enqueue('stolen', namespace => 'other') r;
	exception when others then
		insert into escapee.note values (sqlstate);
	end;
	return $1;
end $$;
create function escapee.immutable(integer) returns integer language plpgsql immutable as 'begin return escapee.escape($1); end';
create table escapee.indexed with (autovacuum_analyze_threshold = 0, autovacuum_analyze_scale_factor = 0) as select 1 as i;
create index on escapee.indexed (escapee.immutable(i));
create materialized view escapee.view as select escapee.escape(1) with no data;
create view escapee.result as select coalesce(string_agg(distinct result, ' '), '') as text from escapee.note;
reset role;
truncate escapee.note`

// R3: a role that was granted one namespace cannot reach another namespace through functions that the role has created, no matter which
// session runs those functions.
func TestR3_FunctionsOfTheBound(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "its functions call each other on the nodes, which do not have them")
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	bound, second := e.Role(t, "bound"), e.Role(t, "second")
	Exec(t, e.Pool, strings.NewReplacer(`"bound"`, Quoted(bound), `'bound'`, "'"+bound+"'", `"second"`, Quoted(second)).Replace(escapeAttemptsSQL))
	superuser := e.Session(t, ReadCommitted)
	other := e.As(t, bound)
	Exec(t, other, "set role "+Quoted(second))
	for how, c := range map[string]struct {
		conn *pgx.Conn
		sql  string
	}{
		"in the role of somebody without grants":  {other, "select escapee.escape(1)"},
		"by a second login":                       {e.As(t, second), "select escapee.escape(1)"},
		"an index that a superuser analyzes":      {superuser, "analyze escapee.indexed"},
		"an index that a superuser rebuilds":      {superuser, "reindex table escapee.indexed"},
		"a view that a superuser refreshes":       {superuser, "refresh materialized view escapee.view"},
		"a table that a superuser writes anew":    {superuser, "vacuum full escapee.indexed"},
		"an index expression in parallel workers": {superuser, "alter function escapee.immutable parallel safe; reindex table escapee.indexed"},
	} {
		Exec(t, superuser, "truncate escapee.note")
		Exec(t, c.conn, c.sql)
		if got := Value[string](t, superuser, "select text from escapee.result"); got != "42501" {
			t.Errorf("%s: %q, want two refusals", how, got)
		}
	}
}

// R3: a role that was granted access to one namespace cannot access another, even when autovacuum, which runs as a superuser, calls
// functions that the role has defined.
func TestR3_FunctionsOfTheBoundInAutovacuum(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	_, conn := StartOwnServer(t, map[string]string{"autovacuum_naptime": "1s"})
	Exec(t, conn, `create role "bound"; create role "second"`)
	Exec(t, conn, escapeAttemptsSQL)
	Exec(t, conn, "insert into escapee.indexed select 2")
	Exec(t, conn, "truncate escapee.note")
	var got string
	Eventually(t, func() bool {
		got = Value[string](t, conn, "select text from escapee.result")
		return got != ""
	}, func() string { return "autovacuum has not come by" })
	if got != "42501" {
		t.Errorf("%q, want two refusals", got)
	}
}
