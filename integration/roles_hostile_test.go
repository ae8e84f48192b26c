package integration_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// R2: SQL in any text argument of any function is never executed, whatever the caller's role.
func TestR2_HostileText(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	admin := e.role(t, "admin")
	e.grant(t, gen.RoleKindAdmin, admin)
	before := catalog(t, e.session(t, readCommitted))
	conn := e.as(t, admin)
	owner := e.session(t, readCommitted)
	called := 0
	for _, f := range callables(t, e.pool) {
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
	if after := catalog(t, e.session(t, readCommitted)); after != before {
		t.Errorf("the catalog has changed:\n%s", difference(after, before))
	}
	checkInvariants(t, e.pool)
}

func quoteText(text string) string {
	return "E'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(text) + "'"
}

// R2: a producer role cannot gain privileges by shadowing operators, functions or tables with objects in its search_path or its temporary
// schema.
func TestR2_HostileProducer(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	exec(t, e.pool, "create schema trap")
	exec(t, e.pool, hostileSchemaSQL)
	name := e.role(t, "producer")
	e.grant(t, gen.RoleKindProducer, name, e.ns)
	exec(t, e.pool, "grant usage on schema trap to "+quoted(name))
	conn := e.as(t, name, pgtest.RuntimeParam("search_path", "pg_temp, trap, pg_catalog"))
	exec(t, conn, "create temporary table role_grant (namespace text, role_name text, kind text)")
	exec(t, conn, "create temporary table pg_roles (oid oid, rolname name)")
	other := e.newNamespace()

	id := wantCreated(t, enqueue(t, conn, e.active("k")))
	wantReused(t, enqueue(t, conn, e.active("k")), id, gen.DuplicateMatchActive)
	_, err := gen.EnqueueUnique(t.Context(), conn, other.active("k"))
	wantError(t, err, "42501")
	wantCreated(t, enqueue(t, conn, e.window("w", time.Hour)))
	if n := other.tasks(t); n != 0 {
		t.Errorf("%d tasks elsewhere", n)
	}
}
