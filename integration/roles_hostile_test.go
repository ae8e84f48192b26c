package integration_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// R2: SQL in any text argument of any function is never executed, whatever the caller's role.
func TestR2_HostileText(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	admin := e.Role(t, "admin")
	e.Grant(t, gen.RoleKindAdmin, admin)
	before := Catalog(t, e.Session(t, ReadCommitted))
	conn := e.As(t, admin)
	owner := e.Session(t, ReadCommitted)
	called := 0
	for _, f := range callables(t, e.Pool) {
		db := conn
		if rolesMatrix[f.Name] == "----" {
			db = owner
		}
		for i, argument := range f.Arguments {
			if !strings.HasPrefix(f.Types[i], "text") && f.Types[i] != "jsonb" {
				continue
			}
			for _, text := range []string{
				`'; drop table pgqueue.task cascade; --`, `"; drop table pgqueue.task cascade; --`, `$$; drop table pgqueue.task cascade; $$`,
				`'), (pg_terminate_backend(1), '`, `%s%I%L`, `\'; drop table pgqueue.task cascade; --`,
			} {
				value := quoteText(text)
				switch f.Types[i] {
				case "text[]":
					value = "array[" + value + "]"
				case "jsonb":
					value = "pg_catalog.to_jsonb(" + value + "::text)"
				}
				given := map[string]string{argument: value}
				if argument != "task_name" && f.has("task_name") {
					given["task_name"] = "'send'"
				}
				_, err := db.Exec(t.Context(), f.call(given))
				called++
				var failed *pgconn.PgError
				if err != nil && (!errors.As(err, &failed) || strings.HasPrefix(failed.Code, "42") && failed.Code != "42704") {
					t.Errorf("%s, %s => %s: %v", f.Name, argument, text, err)
				}
			}
		}
	}
	if called < 400 {
		t.Errorf("%d calls", called)
	}
	if after := Catalog(t, e.Session(t, ReadCommitted)); after != before {
		t.Errorf("the catalog has changed:\n%s", Difference(after, before))
	}
	CheckInvariants(t, e.Pool)
}

func quoteText(text string) string {
	return "E'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(text) + "'"
}

// R2: a producer role cannot gain privileges by shadowing operators, functions or tables with objects in its search_path or its temporary
// schema.
func TestR2_HostileProducer(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	Exec(t, e.Pool, "create schema trap")
	Exec(t, e.Pool, hostileSchemaSQL)
	name := e.Role(t, "producer")
	e.Grant(t, gen.RoleKindProducer, name, e.NS)
	Exec(t, e.Pool, "grant usage on schema trap to "+Quoted(name))
	conn := e.As(t, name, pgtest.RuntimeParam("search_path", "pg_temp, trap, pg_catalog"))
	Exec(t, conn, "create temporary table role_grant (namespace text, role_name text, kind text)")
	Exec(t, conn, "create temporary table pg_roles (oid oid, rolname name)")
	other := e.NewNamespace()

	id := WantCreated(t, Enqueue(t, conn, e.Active("k")))
	WantReused(t, Enqueue(t, conn, e.Active("k")), id, gen.DuplicateMatchActive)
	_, err := gen.EnqueueUnique(t.Context(), conn, other.Active("k"))
	WantError(t, err, "42501")
	WantCreated(t, Enqueue(t, conn, e.Window("w", time.Hour)))
	if n := other.Tasks(t); n != 0 {
		t.Errorf("%d tasks elsewhere", n)
	}
}
