package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// R1: a role that was granted one namespace cannot call any function for another namespace, or for all namespaces.
func TestR1_OneNamespace(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	other := e.newNamespace()
	for _, k := range roleKinds {
		if k.kind == "" {
			continue
		}
		name := e.role(t, "bound")
		e.grant(t, k.kind, name, e.ns)
		conn := e.as(t, name)
		for _, f := range callables(t, e.pool) {
			if f.Procedure || !f.has("namespace") || !strings.Contains(rolesMatrix[f.Name], k.letter) {
				continue
			}
			if !mayCall(t, conn, f, map[string]string{"namespace": "'" + e.ns + "'"}) {
				t.Errorf("%s may not call %s in its namespace", k.kind, f.Name)
			}
			for _, elsewhere := range []string{"'" + other.ns + "'", "null", "''"} {
				if mayCall(t, conn, f, map[string]string{"namespace": elsewhere}) {
					t.Errorf("%s may call %s in namespace %s", k.kind, f.Name, elsewhere)
				}
			}
		}
		for _, view := range []string{"task_view", "metrics"} {
			if _, err := conn.Exec(t.Context(), "select from pgqueue."+view); err == nil {
				t.Errorf("%s of one namespace reads %s, which shows all", k.kind, view)
			}
		}
	}
}

// R1: if a producer enqueues in a namespace for which it has no grant, the error reveals neither whether the active key is held nor which
// task holds it.
func TestR1_NothingLeaksFromAnotherNamespace(t *testing.T) {
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	other := e.newNamespace()
	id := other.create(t, other.active("k"))
	name := e.role(t, "producer")
	e.grant(t, gen.RoleKindProducer, name, e.ns)
	conn := e.as(t, name)

	_, err := gen.EnqueueUnique(t.Context(), conn, other.active("k"))
	denied := wantError(t, err, "42501")
	_, err = gen.TryEnqueueUnique(t.Context(), conn, gen.TryEnqueueUniqueParams(other.active("free")))
	free := wantError(t, err, "42501")
	if text := fmt.Sprintf("%+v", denied); strings.Contains(text, id.String()) {
		t.Errorf("the refusal names the task: %s", text)
	}
	if strings.ReplaceAll(denied.Message, "enqueue_unique", "") != strings.ReplaceAll(free.Message, "try_enqueue_unique", "") || denied.Hint != free.Hint || denied.Detail != free.Detail {
		t.Errorf("a held key and a free one are refused differently: %v, %v", denied, free)
	}
	_, err = gen.EnqueueMany(t.Context(), conn, gen.EnqueueManyParams{Namespace: &other.ns, Items: []byte(`[{"task_name": "send", "active_key": "k"}]`)})
	wantError(t, err, "42501")
	_, err = gen.PendingHolder(t.Context(), conn, gen.PendingHolderParams{TaskName: "send", ActiveKey: "k", Namespace: &other.ns})
	wantError(t, err, "42501")
	if n := other.tasks(t); n != 1 {
		t.Errorf("%d tasks in the other namespace", n)
	}
	wantCreated(t, enqueue(t, conn, e.active("k")))
}

// R1: pgqueue checks the grants of the role chosen with SET ROLE, or else those of the login role. Inherited grants count too.
func TestR1_Caller(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	other := e.newNamespace()
	may := func(conn *pgx.Conn, in *env, want bool, what string) {
		t.Helper()
		_, err := gen.Enqueue(t.Context(), conn, gen.EnqueueParams{TaskName: "send", Namespace: &in.ns})
		if want && err != nil {
			t.Errorf("%s: %v", what, err)
		} else if !want {
			wantError(t, err, "42501")
		}
	}
	bound := e.role(t, "bound")
	e.grant(t, gen.RoleKindProducer, bound, e.ns)

	member := e.role(t, "member")
	exec(t, e.pool, fmt.Sprintf("grant %s to %s", quoted(bound), quoted(member)))
	may(e.as(t, member), e, true, "a member in the namespace of its group")
	may(e.as(t, member), other, false, "a member elsewhere")

	exec(t, e.pool, fmt.Sprintf("grant %s to %s", quoted(bound), quoted(e.role(t, "unrelated"))))
	full := e.role(t, "full")
	e.grant(t, gen.RoleKindProducer, full)
	may(e.as(t, full), other, true, "a producer of all namespaces beside one of one")
	e.grant(t, gen.RoleKindProducer, full, e.ns)
	may(e.as(t, full), other, true, "a grant for one namespace takes nothing from one for all")

	twice := e.role(t, "twice")
	e.grant(t, gen.RoleKindProducer, twice, e.ns)
	e.grant(t, gen.RoleKindProducer, twice, other.ns)
	may(e.as(t, twice), e, true, "the first of two namespaces")
	may(e.as(t, twice), other, true, "the second of two namespaces")
	e.grant(t, gen.RoleKindReader, twice)
	third := e.newNamespace()
	may(e.as(t, twice), third, false, "a grant of another kind does not count")

	may(e.session(t, readCommitted), other, true, "the owner")
	set := e.session(t, readCommitted)
	exec(t, set, "set role "+quoted(bound))
	may(set, e, true, "a superuser who has set the role, in its namespace")
	may(set, other, false, "a superuser who has set the role, elsewhere")

	// Calling through another role's SECURITY DEFINER function grants no access. pgqueue cannot see which role owns that function, so it
	// checks the session's role.
	exec(t, e.pool, fmt.Sprintf(`create function public.send(namespace text) returns void language sql security definer
		as $$ select pgqueue.enqueue('send', namespace => namespace) $$;
		alter function public.send(text) owner to %s`, quoted(full)))
	otherRole := e.role(t, "stranger")
	_, err := e.as(t, otherRole).Exec(t.Context(), "select public.send($1)", other.ns)
	wantError(t, err, "42501")
	e.grant(t, gen.RoleKindProducer, otherRole, other.ns)
	exec(t, e.as(t, otherRole), "select public.send($1)", other.ns)

	// A manual GRANT EXECUTE gives no access without a pgqueue grant.
	byHand := e.role(t, "hand")
	exec(t, e.pool, fmt.Sprintf("grant usage on schema pgqueue to %[1]s; grant execute on function pgqueue.enqueue to %[1]s", quoted(byHand)))
	may(e.as(t, byHand), e, false, "a role with EXECUTE and without a grant")
}

// R1: grants can be revoked for one namespace or for all, and extend to functions that an upgrade adds.
func TestR1_Revoke(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	other := e.newNamespace()
	marked := func() bool {
		return value[bool](t, e.pool, "select pg_catalog.has_type_privilege('public', 'pgqueue._namespaced_grants', 'usage')")
	}
	privileges := func(name string) (n int) {
		return value[int](t, e.pool, `select (select pg_catalog.count(*) from pg_catalog.pg_proc p
				where pg_catalog.has_function_privilege($1::text, p.oid, 'execute') and p.pronamespace = 'pgqueue'::regnamespace)
			+ (select pg_catalog.count(*) from pg_catalog.pg_class c
				where c.relkind in ('r', 'p', 'v') and pg_catalog.has_table_privilege($1::text, c.oid, 'select') and c.relnamespace = 'pgqueue'::regnamespace)
			+ pg_catalog.has_schema_privilege($1::text, 'pgqueue', 'usage')::int`, name)
	}
	revoke := func(name string, want int, namespace ...string) {
		t.Helper()
		p := gen.RevokeGrantsParams{RoleName: name}
		if len(namespace) > 0 {
			p.Namespace = &namespace[0]
		}
		if n, err := gen.RevokeGrants(t.Context(), e.pool, p); err != nil || n != want {
			t.Errorf("revoke_grants of %s: %d, %v, want %d", namespace, n, err, want)
		}
	}
	// This role name breaks any statement that fails to quote it.
	name := e.role(t, `o'dd "role"; drop schema pgqueue cascade; --`)
	if marked() {
		t.Fatal("the marker is set before any grant")
	}
	e.grant(t, gen.RoleKindReader, name)
	e.grant(t, gen.RoleKindWorker, name)
	if marked() {
		t.Error("the marker is set by grants for all namespaces")
	}
	e.grant(t, gen.RoleKindProducer, name, e.ns)
	e.grant(t, gen.RoleKindProducer, name, other.ns)
	e.grant(t, gen.RoleKindProducer, name, other.ns)
	if !marked() {
		t.Error("the marker is not set")
	}
	all := privileges(name)
	revoke(name, 1, other.ns)
	if n := privileges(name); n != all || !marked() {
		t.Errorf("%d rights of %d are left, marker %t", n, all, marked())
	}
	conn := e.as(t, name)
	if _, err := gen.Enqueue(t.Context(), conn, gen.EnqueueParams{TaskName: "send", Namespace: &e.ns}); err != nil {
		t.Errorf("the other namespace: %v", err)
	}
	_, err := gen.Enqueue(t.Context(), conn, gen.EnqueueParams{TaskName: "send", Namespace: &other.ns})
	wantError(t, err, "42501")

	// Simulate an upgrade that adds a function: the role lacks EXECUTE on the function until the grants are applied again.
	exec(t, e.pool, fmt.Sprintf("revoke execute on function pgqueue.list_attempts from %s", quoted(name)))
	exec(t, e.pool, "select pgqueue._apply_grants($1)", name)
	if n := privileges(name); n != all {
		t.Errorf("%d rights of %d after an upgrade", n, all)
	}

	revoke(name, 3)
	if n := privileges(name); n != 0 || marked() {
		t.Errorf("%d rights are left, marker %t", n, marked())
	}
	revoke(name, 0)
	revoke("no such role", 0)
}

// R1: invalid grants are rejected before anything is written.
func TestR1_GrantErrors(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	name := e.role(t, "role")
	for what, c := range map[string]struct{ role, namespace, code string }{
		"no such role":           {"nobody at all", "", "42704"},
		"public":                 {"public", "", "42704"},
		"namespace with control": {name, "a\nb", "22023"},
		"long namespace":         {name, strings.Repeat("n", 49), "22023"},
	} {
		for _, k := range roleKinds[:4] {
			var in *string
			if c.namespace != "" {
				in = &c.namespace
			}
			err := grantTo(t.Context(), e.pool, k.kind, c.role, in)
			if failed := wantError(t, err, c.code); failed.Message == "" {
				t.Errorf("%s: no message", what)
			}
		}
	}
	if n := value[int](t, e.pool, "select count(*) from pgqueue.role_grant"); n != 0 {
		t.Errorf("%d grants are noted", n)
	}
}
