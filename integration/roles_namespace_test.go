package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// R1: a role that was granted one namespace cannot call any function for another namespace, or for all namespaces.
func TestR1_OneNamespace(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	other := e.NewNamespace()
	for _, k := range RoleKinds {
		if k.Kind == "" {
			continue
		}
		name := e.Role(t, "bound")
		e.Grant(t, k.Kind, name, e.NS)
		conn := e.As(t, name)
		for _, f := range callables(t, e.Pool) {
			if f.Procedure || !f.has("namespace") || !strings.Contains(rolesMatrix[f.Name], k.Letter) {
				continue
			}
			if !mayCall(t, conn, f, map[string]string{"namespace": "'" + e.NS + "'"}) {
				t.Errorf("%s may not call %s in its namespace", k.Kind, f.Name)
			}
			for _, elsewhere := range []string{"'" + other.NS + "'", "null", "''"} {
				if mayCall(t, conn, f, map[string]string{"namespace": elsewhere}) {
					t.Errorf("%s may call %s in namespace %s", k.Kind, f.Name, elsewhere)
				}
			}
		}
		for _, view := range []string{"task_view", "metrics"} {
			if _, err := conn.Exec(t.Context(), "select from pgqueue."+view); err == nil {
				t.Errorf("%s of one namespace reads %s, which shows all", k.Kind, view)
			}
		}
	}
}

// R1: if a producer enqueues in a namespace for which it has no grant, the error reveals neither whether the active key is held nor which
// task holds it.
func TestR1_NothingLeaksFromAnotherNamespace(t *testing.T) {
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	other := e.NewNamespace()
	id := other.Create(t, other.Active("k"))
	name := e.Role(t, "producer")
	e.Grant(t, gen.RoleKindProducer, name, e.NS)
	conn := e.As(t, name)

	_, err := gen.EnqueueUnique(t.Context(), conn, other.Active("k"))
	denied := WantError(t, err, "42501")
	_, err = gen.TryEnqueueUnique(t.Context(), conn, gen.TryEnqueueUniqueParams(other.Active("free")))
	free := WantError(t, err, "42501")
	if text := fmt.Sprintf("%+v", denied); strings.Contains(text, id.String()) {
		t.Errorf("the refusal names the task: %s", text)
	}
	if strings.ReplaceAll(denied.Message, "enqueue_unique", "") != strings.ReplaceAll(free.Message, "try_enqueue_unique", "") || denied.Hint != free.Hint || denied.Detail != free.Detail {
		t.Errorf("a held key and a free one are refused differently: %v, %v", denied, free)
	}
	_, err = gen.EnqueueMany(t.Context(), conn, gen.EnqueueManyParams{Namespace: &other.NS, Items: []byte(`[{"task_name": "send", "active_key": "k"}]`)})
	WantError(t, err, "42501")
	_, err = gen.PendingHolder(t.Context(), conn, gen.PendingHolderParams{TaskName: "send", ActiveKey: "k", Namespace: &other.NS})
	WantError(t, err, "42501")
	if n := other.Tasks(t); n != 1 {
		t.Errorf("%d tasks in the other namespace", n)
	}
	WantCreated(t, Enqueue(t, conn, e.Active("k")))
}

// R1: pgqueue checks the grants of the role chosen with SET ROLE, or else those of the login role. Inherited grants count too.
func TestR1_Caller(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	other := e.NewNamespace()
	may := func(conn *pgx.Conn, in *Env, want bool, what string) {
		t.Helper()
		_, err := gen.Enqueue(t.Context(), conn, gen.EnqueueParams{TaskName: "send", Namespace: &in.NS})
		if want && err != nil {
			t.Errorf("%s: %v", what, err)
		} else if !want {
			WantError(t, err, "42501")
		}
	}
	bound := e.Role(t, "bound")
	e.Grant(t, gen.RoleKindProducer, bound, e.NS)

	member := e.Role(t, "member")
	Exec(t, e.Pool, fmt.Sprintf("grant %s to %s", Quoted(bound), Quoted(member)))
	may(e.As(t, member), e, true, "a member in the namespace of its group")
	may(e.As(t, member), other, false, "a member elsewhere")

	Exec(t, e.Pool, fmt.Sprintf("grant %s to %s", Quoted(bound), Quoted(e.Role(t, "unrelated"))))
	full := e.Role(t, "full")
	e.Grant(t, gen.RoleKindProducer, full)
	may(e.As(t, full), other, true, "a producer of all namespaces beside one of one")
	e.Grant(t, gen.RoleKindProducer, full, e.NS)
	may(e.As(t, full), other, true, "a grant for one namespace takes nothing from one for all")

	twice := e.Role(t, "twice")
	e.Grant(t, gen.RoleKindProducer, twice, e.NS)
	e.Grant(t, gen.RoleKindProducer, twice, other.NS)
	may(e.As(t, twice), e, true, "the first of two namespaces")
	may(e.As(t, twice), other, true, "the second of two namespaces")
	e.Grant(t, gen.RoleKindReader, twice)
	third := e.NewNamespace()
	may(e.As(t, twice), third, false, "a grant of another kind does not count")

	may(e.Session(t, ReadCommitted), other, true, "the owner")
	set := e.Session(t, ReadCommitted)
	Exec(t, set, "set role "+Quoted(bound))
	may(set, e, true, "a superuser who has set the role, in its namespace")
	may(set, other, false, "a superuser who has set the role, elsewhere")

	// Calling through another role's SECURITY DEFINER function grants no access. pgqueue cannot see which role owns that function, so it
	// checks the session's role.
	Exec(t, e.Pool, fmt.Sprintf(`create function public.send(namespace text) returns void language sql security definer
		as $$ select pgqueue.enqueue('send', namespace => namespace) $$;
		alter function public.send(text) owner to %s`, Quoted(full)))
	otherRole := e.Role(t, "stranger")
	_, err := e.As(t, otherRole).Exec(t.Context(), "select public.send($1)", other.NS)
	WantError(t, err, "42501")
	e.Grant(t, gen.RoleKindProducer, otherRole, other.NS)
	Exec(t, e.As(t, otherRole), "select public.send($1)", other.NS)

	// A manual GRANT EXECUTE gives no access without a pgqueue grant.
	byHand := e.Role(t, "hand")
	Exec(t, e.Pool, fmt.Sprintf("grant usage on schema pgqueue to %[1]s; grant execute on function pgqueue.enqueue to %[1]s", Quoted(byHand)))
	may(e.As(t, byHand), e, false, "a role with EXECUTE and without a grant")
}

// R1: grants can be revoked for one namespace or for all, and extend to functions that an upgrade adds.
func TestR1_Revoke(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	other := e.NewNamespace()
	marked := func() bool {
		return Value[bool](t, e.Pool, "select pg_catalog.has_type_privilege('public', 'pgqueue._namespaced_grants', 'usage')")
	}
	privileges := func(name string) (n int) {
		return Value[int](t, e.Pool, `select (select pg_catalog.count(*) from pg_catalog.pg_proc p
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
		if n, err := gen.RevokeGrants(t.Context(), e.Pool, p); err != nil || n != want {
			t.Errorf("revoke_grants of %s: %d, %v, want %d", namespace, n, err, want)
		}
	}
	// This role name breaks any statement that fails to quote it.
	name := e.Role(t, `o'dd "role"; drop schema pgqueue cascade; --`)
	if marked() {
		t.Fatal("the marker is set before any grant")
	}
	e.Grant(t, gen.RoleKindReader, name)
	e.Grant(t, gen.RoleKindWorker, name)
	if marked() {
		t.Error("the marker is set by grants for all namespaces")
	}
	e.Grant(t, gen.RoleKindProducer, name, e.NS)
	e.Grant(t, gen.RoleKindProducer, name, other.NS)
	e.Grant(t, gen.RoleKindProducer, name, other.NS)
	if !marked() {
		t.Error("the marker is not set")
	}
	all := privileges(name)
	revoke(name, 1, other.NS)
	if n := privileges(name); n != all || !marked() {
		t.Errorf("%d rights of %d are left, marker %t", n, all, marked())
	}
	conn := e.As(t, name)
	if _, err := gen.Enqueue(t.Context(), conn, gen.EnqueueParams{TaskName: "send", Namespace: &e.NS}); err != nil {
		t.Errorf("the other namespace: %v", err)
	}
	_, err := gen.Enqueue(t.Context(), conn, gen.EnqueueParams{TaskName: "send", Namespace: &other.NS})
	WantError(t, err, "42501")

	// Simulate an upgrade that adds a function: the role lacks EXECUTE on the function until the grants are applied again.
	Exec(t, e.Pool, fmt.Sprintf("revoke execute on function pgqueue.list_attempts from %s", Quoted(name)))
	Exec(t, e.Pool, "select pgqueue._apply_grants($1)", name)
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
	e := NewEnv(t, RealClock)
	name := e.Role(t, "role")
	for what, c := range map[string]struct{ role, namespace, code string }{
		"no such role":           {"nobody at all", "", "42704"},
		"public":                 {"public", "", "42704"},
		"namespace with control": {name, "a\nb", "22023"},
		"long namespace":         {name, strings.Repeat("n", 49), "22023"},
	} {
		for _, k := range RoleKinds[:4] {
			var in *string
			if c.namespace != "" {
				in = &c.namespace
			}
			err := GrantTo(t.Context(), e.Pool, k.Kind, c.role, in)
			if failed := WantError(t, err, c.code); failed.Message == "" {
				t.Errorf("%s: no message", what)
			}
		}
	}
	if n := Value[int](t, e.Pool, "select count(*) from pgqueue.role_grant"); n != 0 {
		t.Errorf("%d grants are noted", n)
	}
}
