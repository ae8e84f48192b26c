package operate_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// Q8, Q9, Q10: the audit log records a bulk action as one entry. Writing to the log does not wait for other transactions, and callers
// cannot tamper with the entries.
func TestQ8_BulkActions(t *testing.T) {
	slow.Test(t)
	e, clock := NewClockEnv(t, pgtest.Alone())
	clock.Run(t)
	runInNamespaces(t, e, map[string]func(*testing.T, *Env){
		"one statement":     auditOneStatement,
		"open transactions": auditOpenTransactions,
		"serializable":      auditSerializable,
		"other roles":       auditOtherRoles,
		"changed setting":   auditChangedSetting,
		"old entry": func(t *testing.T, e *Env) {
			conn, bulk := e.Session(t, ReadCommitted), uuid.New()
			for _, id := range delayedTasks(t, e, 5) {
				cancelInBulk(t, e, conn, bulk, id)
				Exec(t, conn, "commit")
				clock.Forward(t, 13*time.Hour)
			}
			wantAudit(t, e, "cancel 2 ada", "cancel 2 ada", "cancel 1 ada")
		},
	})
}

func auditOneStatement(t *testing.T, e *Env) {
	for _, level := range Levels {
		e := e.NewNamespace()
		ids := delayedTasks(t, e, 100)
		conn := e.Session(t, level)
		Exec(t, conn, "begin")
		Exec(t, conn, `select pgqueue.reschedule(id, priority => n::integer, namespace => $2::text), pgqueue.cancel(id, $2::text)
			from unnest($1::uuid[]) with ordinality i (id, n)`, uuid.UUIDs(ids).Strings(), e.NS)
		const cost = `select sum(pg_stat_get_xact_tuples_fetched(c.oid) + pg_stat_get_xact_tuples_returned(c.oid))::bigint
			from pg_class c where c.relnamespace = 'pgqueue'::regnamespace and c.relname like 'audit%'`
		if read := Value[int](t, conn, cost); read > 1000 {
			t.Errorf("%s: 200 calls read %d rows of the log", level, read)
		}
		Exec(t, conn, "commit")
		entries := wantAudit(t, e, "reschedule 100", "cancel 100")
		wantAuditedTasks(t, e, entries[1].ID, ids)
		if n := auditRows(t, e, "audit_part"); n != 2 {
			t.Errorf("%s: %d parts", level, n)
		}
		actions, err := gen.ListTaskActions(t.Context(), e.Pool, gen.ListTaskActionsParams{TaskID: ids[41], Namespace: &e.NS})
		if err != nil || len(actions) != 2 || actions[1].EntryID != entries[0].ID || Show(actions[1].Arguments) != `{"priority":42}` {
			t.Errorf("%s: the actions of task 42 are %s, %v", level, Show(actions), err)
		}
	}
}

func auditOpenTransactions(t *testing.T, e *Env) {
	ids, bulk := delayedTasks(t, e, 12), uuid.New()
	open, other, snapshot := e.Session(t, ReadCommitted), e.Session(t, ReadCommitted), e.Session(t, RepeatableRead)
	commit := func(ids []uuid.UUID) {
		for _, id := range ids {
			cancelInBulk(t, e, other, bulk, id)
			Exec(t, other, "commit")
		}
	}
	cancelInBulk(t, e, open, bulk, ids[0]) // starts the audit entry, and leaves the transaction open
	commit(ids[1:4])
	wantAudit(t, e, "cancel 3 ada")
	Exec(t, open, "commit")
	wantAudit(t, e, "cancel 4 ada")

	cancelInBulk(t, e, open, bulk, ids[4]) // adds to the same entry in a new open transaction
	commit(ids[5:8])
	Exec(t, open, "rollback")
	wantAudit(t, e, "cancel 7 ada")
	if n := auditRows(t, e, "audit_part"); n != 2 {
		t.Errorf("two sessions used %d parts", n)
	}

	Exec(t, snapshot, "begin;"+inNamespace(e, "list_audit()"))
	commit(ids[8:])
	cancelInBulk(t, e, snapshot, bulk, ids[4])
	Exec(t, snapshot, "commit")
	entry := wantAudit(t, e, "cancel 12 ada")[0]
	wantAuditedTasks(t, e, entry.ID, ids)
	if !entry.EndedAt.After(entry.StartedAt) || *entry.Selection != "all" {
		t.Errorf("the entry is %s", Show(entry))
	}
	for _, id := range ids {
		if !Value[bool](t, e.Pool, "select entry_id = $3::uuid from pgqueue.list_task_actions($1::uuid, namespace => $2::text)",
			id.String(), e.NS, entry.ID.String()) {
			t.Errorf("task %s names another entry", id)
		}
	}
}

// auditSerializable checks that writing to the audit log takes no predicate locks on its tables. Such locks would cause serialization
// failures in unrelated transactions that also write to the log.
func auditSerializable(t *testing.T, e *Env) {
	conn := e.Session(t, Serializable)
	Exec(t, conn, "begin")
	for _, id := range delayedTasks(t, e, 3) {
		Exec(t, conn, inNamespace(e, fmt.Sprintf("reschedule('%s', priority => 1)", id)))
		e.Discard(t, conn, id)
	}
	if locked := Value[string](t, conn, `select coalesce(string_agg(l.relation::regclass::text, ' '), '') from pg_locks l
		where l.pid = pg_backend_pid() and l.mode = 'SIReadLock' and l.relation::regclass::text ~ 'audit'`); locked != "" {
		t.Errorf("predicate locks on %s", locked)
	}
	Exec(t, conn, "commit")
	wantAudit(t, e, "reschedule 3", "discard 3")
}

func auditOtherRoles(t *testing.T, e *Env) {
	ids, bulk := delayedTasks(t, e, 4), uuid.New()
	first, second := e.Role(t, "first"), e.Role(t, "second")
	e.Grant(t, gen.RoleKindAdmin, first, e.NS)
	e.Grant(t, gen.RoleKindAdmin, second, e.NS)
	one, two, switched := e.As(t, first), e.As(t, second), e.Session(t, ReadCommitted)
	Exec(t, switched, "set role "+Quoted(first))

	cancelInBulk(t, e, one, bulk, ids[0])
	position := Value[string](t, one, "select current_setting('pgqueue.audit_cancel')")
	Exec(t, one, "commit")
	Exec(t, two, "select set_config('pgqueue.audit_cancel', $1::text, false)", position)
	cancelInBulk(t, e, two, bulk, ids[1])
	Exec(t, two, "commit")
	cancelInBulk(t, e, switched, bulk, ids[2])
	Exec(t, switched, "commit")
	Exec(t, one, fmt.Sprintf("select pgqueue.set_audit_context('ada', 'new reason', '%s', 'all');", bulk)+
		inNamespace(e, fmt.Sprintf("cancel('%s')", ids[3])))

	for _, query := range []string{
		"delete from pgqueue.audit_part", "update pgqueue.audit_task set task_id = null", "truncate pgqueue.audit_part",
		"insert into pgqueue.audit_retention values ('a', '0')", inNamespace(e, "set_audit_retention('0')"),
		"select pgqueue._audit('a', 'cancel')", "select pgqueue.list_audit(namespace => '')", inNamespace(e.NewNamespace(), "list_audit()"),
	} {
		_, err := two.Exec(t.Context(), query)
		WantError(t, err, "42501")
	}
	Exec(t, two, inNamespace(e, "delete_namespace()")+";"+inNamespace(e, "maintain('0', '0')"))
	entries := wantAudit(t, e, "grant_admin 0", "grant_admin 0", "cancel 1 ada", "cancel 1 ada", "cancel 1 ada", "cancel 1 ada", "delete_namespace 4")
	if entries[2].LoginName != first || entries[3].RoleName != second || entries[4].RoleName != first || entries[4].LoginName == first {
		t.Errorf("the roles are wrong in %s", Show(entries))
	}
}

// auditChangedSetting forges the setting pgqueue.audit_discard, in which each discard call stores the location of its audit rows for the
// next call (see _audit_tasks). A forged value must not hide or overwrite a task in the audit log.
func auditChangedSetting(t *testing.T, e *Env) {
	ids := delayedTasks(t, e, 4)
	conn := e.Session(t, ReadCommitted)
	set := func(position string) {
		Exec(t, conn, "select set_config('pgqueue.audit_discard', $1::text, true)", position)
	}
	Exec(t, conn, "begin")
	e.Discard(t, conn, ids[0])
	position := Value[string](t, conn, "select current_setting('pgqueue.audit_discard')")
	set("other (900,1) (900,1)")
	e.Discard(t, conn, ids[1])
	set(position)
	e.Discard(t, conn, ids[2])
	Exec(t, conn, "savepoint stale")
	set(position)
	WantError(t, gen.Discard(t.Context(), conn, gen.DiscardParams{TaskID: ids[3], Namespace: &e.NS}), "23505")
	Exec(t, conn, "rollback to stale; commit")
	wantAudit(t, e, "discard 2", "discard 1")
}
