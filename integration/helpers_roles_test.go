package integration_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
)

const rolePassword = "only for tests"

// role creates a login role. Roles are server-wide, so it has a unique name and is dropped when the test ends.
func (e *env) role(t testing.TB, purpose string) string {
	t.Helper()
	name := purpose + "_" + uuid.NewString()[:13]
	exec(t, e.pool, fmt.Sprintf("create role %s login password '%s'", quoted(name), rolePassword))
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		for _, sql := range []string{"drop owned by %s", "drop role %s"} {
			if _, err := e.pool.Exec(ctx, fmt.Sprintf(sql, quoted(name))); err != nil {
				t.Errorf("role %s: %v", name, err)
			}
		}
	})
	return name
}

func quoted(name string) string { return pgx.Identifier{name}.Sanitize() }

// as opens a connection that logs in as the given role.
func (e *env) as(t testing.TB, role string, options ...pgtest.ConnOption) *pgx.Conn {
	t.Helper()
	return e.session(t, readCommitted, append(options, loginAs(role))...)
}

func loginAs(role string) pgtest.ConnOption {
	return pgtest.Configure(func(c *pgxpool.Config) { c.ConnConfig.User, c.ConnConfig.Password = role, rolePassword })
}

// grant calls the grant function for kind, such as grant_worker, as the schema's owner. If no namespace is given, the grant applies to all
// namespaces.
func (e *env) grant(t testing.TB, kind gen.RoleKind, role string, namespace ...string) {
	t.Helper()
	var in *string
	if len(namespace) > 0 {
		in = &namespace[0]
	}
	if err := grantTo(t.Context(), e.pool, kind, role, in); err != nil {
		t.Fatalf("grant %s to %s: %v", kind, role, err)
	}
}

func grantTo(ctx context.Context, db gen.DB, kind gen.RoleKind, role string, namespace *string) error {
	switch kind {
	case gen.RoleKindProducer:
		return gen.GrantProducer(ctx, db, gen.GrantProducerParams{RoleName: role, Namespace: namespace})
	case gen.RoleKindWorker:
		return gen.GrantWorker(ctx, db, gen.GrantWorkerParams{RoleName: role, Namespace: namespace})
	case gen.RoleKindReader:
		return gen.GrantReader(ctx, db, gen.GrantReaderParams{RoleName: role, Namespace: namespace})
	case gen.RoleKindAdmin:
		return gen.GrantAdmin(ctx, db, gen.GrantAdminParams{RoleName: role, Namespace: namespace})
	}
	return fmt.Errorf("no such kind: %s", kind)
}

// callable describes a public function or procedure of the pgqueue schema, as read from pg_proc.
type callable struct {
	Name      string
	Procedure bool
	Arguments []string // the arguments' names
	Types     []string
}

func callables(t testing.TB, db gen.DB) []callable {
	t.Helper()
	rows, err := db.Query(t.Context(), functionsSQL+`
		select f.name, f.prokind = 'p' as procedure, coalesce(f.parameters, '{}')::text[] as arguments,
			array(select format_type(a.type, null) from unnest((select p.proargtypes from pg_catalog.pg_proc p where p.oid = f.oid)::oid[])
				with ordinality a (type, n) order by a.n)::text[] as types
		from function f where f.public order by f.name`)
	if err != nil {
		t.Fatal(err)
	}
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[callable])
	if err != nil || len(all) < 40 {
		t.Fatalf("%d public functions, %v", len(all), err)
	}
	return all
}

// call returns a SQL statement that calls c. The given map holds SQL expressions by argument name, and all other arguments are null.
func (c callable) call(given map[string]string) string {
	var arguments []string
	for i, name := range c.Arguments {
		value, found := given[name]
		if !found {
			value = "null::" + c.Types[i]
		}
		arguments = append(arguments, fmt.Sprintf("%s => %s", name, value))
	}
	format := "select pgqueue.%s(%s)"
	if c.Procedure {
		format = "call pgqueue.%s(%s)"
	}
	return fmt.Sprintf(format, c.Name, strings.Join(arguments, ", "))
}

// has reports whether the function has an argument with the given name.
func (c callable) has(argument string) bool {
	for _, name := range c.Arguments {
		if name == argument {
			return true
		}
	}
	return false
}
