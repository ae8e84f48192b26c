package integration_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// Q8, Q9, Q10: the audit log records a bulk action as one entry. Writing to the log does not wait for other transactions, and callers
// cannot tamper with the entries.
func TestQ8_BulkActions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t, pgtest.Private())
	e.runInNamespaces(t, map[string]func(*testing.T, *env){
		"one statement":     auditOneStatement,
		"open transactions": auditOpenTransactions,
		"serializable":      auditSerializable,
		"other roles":       auditOtherRoles,
		"changed setting":   auditChangedSetting,
		"old entry": func(t *testing.T, e *env) {
			conn, bulk := e.session(t, readCommitted), uuid.New()
			for _, id := range e.delayedTasks(t, 5) {
				e.cancelInBulk(t, conn, bulk, id)
				exec(t, conn, "commit")
				clock.forward(t, 13*time.Hour)
			}
			e.wantAudit(t, "cancel 2 ada", "cancel 2 ada", "cancel 1 ada")
		},
	})
}

func auditOneStatement(t *testing.T, e *env) {
	for _, level := range levels {
		e := e.newNamespace()
		ids := e.delayedTasks(t, 100)
		conn := e.session(t, level)
		exec(t, conn, "begin")
		exec(t, conn, `select pgqueue.reschedule(id, priority => n::integer, namespace => $2::text), pgqueue.cancel(id, $2::text)
			from unnest($1::uuid[]) with ordinality i (id, n)`, uuid.UUIDs(ids).Strings(), e.ns)
		const cost = `select sum(pg_stat_get_xact_tuples_fetched(c.oid) + pg_stat_get_xact_tuples_returned(c.oid))::bigint
			from pg_class c where c.relnamespace = 'pgqueue'::regnamespace and c.relname like 'audit%'`
		if read := value[int](t, conn, cost); read > 1000 {
			t.Errorf("%s: 200 calls read %d rows of the log", level, read)
		}
		exec(t, conn, "commit")
		entries := e.wantAudit(t, "reschedule 100", "cancel 100")
		e.wantAuditedTasks(t, entries[1].ID, ids)
		if n := e.auditRows(t, "audit_part"); n != 2 {
			t.Errorf("%s: %d parts", level, n)
		}
		actions, err := gen.ListTaskActions(t.Context(), e.pool, gen.ListTaskActionsParams{TaskID: ids[41], Namespace: &e.ns})
		if err != nil || len(actions) != 2 || actions[1].EntryID != entries[0].ID || show(actions[1].Arguments) != `{"priority":42}` {
			t.Errorf("%s: the actions of task 42 are %s, %v", level, show(actions), err)
		}
	}
}

func auditOpenTransactions(t *testing.T, e *env) {
	ids, bulk := e.delayedTasks(t, 12), uuid.New()
	open, other, snapshot := e.session(t, readCommitted), e.session(t, readCommitted), e.session(t, repeatableRead)
	commit := func(ids []uuid.UUID) {
		for _, id := range ids {
			e.cancelInBulk(t, other, bulk, id)
			exec(t, other, "commit")
		}
	}
	e.cancelInBulk(t, open, bulk, ids[0]) // starts the audit entry, and leaves the transaction open
	commit(ids[1:4])
	e.wantAudit(t, "cancel 3 ada")
	exec(t, open, "commit")
	e.wantAudit(t, "cancel 4 ada")

	e.cancelInBulk(t, open, bulk, ids[4]) // adds to the same entry in a new open transaction
	commit(ids[5:8])
	exec(t, open, "rollback")
	e.wantAudit(t, "cancel 7 ada")
	if n := e.auditRows(t, "audit_part"); n != 2 {
		t.Errorf("two sessions used %d parts", n)
	}

	exec(t, snapshot, "begin;"+e.inNamespace("list_audit()"))
	commit(ids[8:])
	e.cancelInBulk(t, snapshot, bulk, ids[4])
	exec(t, snapshot, "commit")
	entry := e.wantAudit(t, "cancel 12 ada")[0]
	e.wantAuditedTasks(t, entry.ID, ids)
	if !entry.EndedAt.After(entry.StartedAt) || *entry.Selection != "all" {
		t.Errorf("the entry is %s", show(entry))
	}
	for _, id := range ids {
		if !value[bool](t, e.pool, "select entry_id = $3::uuid from pgqueue.list_task_actions($1::uuid, namespace => $2::text)",
			id.String(), e.ns, entry.ID.String()) {
			t.Errorf("task %s names another entry", id)
		}
	}
}

// auditSerializable checks that writing to the audit log takes no predicate locks on its tables. Such locks would cause serialization
// failures in unrelated transactions that also write to the log.
func auditSerializable(t *testing.T, e *env) {
	conn := e.session(t, serializable)
	exec(t, conn, "begin")
	for _, id := range e.delayedTasks(t, 3) {
		exec(t, conn, e.inNamespace(fmt.Sprintf("reschedule('%s', priority => 1)", id)))
		e.discard(t, conn, id)
	}
	if locked := value[string](t, conn, `select coalesce(string_agg(l.relation::regclass::text, ' '), '') from pg_locks l
		where l.pid = pg_backend_pid() and l.mode = 'SIReadLock' and l.relation::regclass::text ~ 'audit'`); locked != "" {
		t.Errorf("predicate locks on %s", locked)
	}
	exec(t, conn, "commit")
	e.wantAudit(t, "reschedule 3", "discard 3")
}

func auditOtherRoles(t *testing.T, e *env) {
	ids, bulk := e.delayedTasks(t, 4), uuid.New()
	first, second := e.role(t, "first"), e.role(t, "second")
	e.grant(t, gen.RoleKindAdmin, first, e.ns)
	e.grant(t, gen.RoleKindAdmin, second, e.ns)
	one, two, switched := e.as(t, first), e.as(t, second), e.session(t, readCommitted)
	exec(t, switched, "set role "+quoted(first))

	e.cancelInBulk(t, one, bulk, ids[0])
	position := value[string](t, one, "select current_setting('pgqueue.audit_cancel')")
	exec(t, one, "commit")
	exec(t, two, "select set_config('pgqueue.audit_cancel', $1::text, false)", position)
	e.cancelInBulk(t, two, bulk, ids[1])
	exec(t, two, "commit")
	e.cancelInBulk(t, switched, bulk, ids[2])
	exec(t, switched, "commit")
	exec(t, one, fmt.Sprintf("select pgqueue.set_audit_context('ada', 'new reason', '%s', 'all');", bulk)+
		e.inNamespace(fmt.Sprintf("cancel('%s')", ids[3])))

	for _, query := range []string{
		"delete from pgqueue.audit_part", "update pgqueue.audit_task set task_id = null", "truncate pgqueue.audit_part",
		"insert into pgqueue.audit_retention values ('a', '0')", e.inNamespace("set_audit_retention('0')"),
		"select pgqueue._audit('a', 'cancel')", "select pgqueue.list_audit(namespace => '')", e.newNamespace().inNamespace("list_audit()"),
	} {
		_, err := two.Exec(t.Context(), query)
		wantError(t, err, "42501")
	}
	exec(t, two, e.inNamespace("delete_namespace()")+";"+e.inNamespace("maintain('0', '0')"))
	entries := e.wantAudit(t, "grant_admin 0", "grant_admin 0", "cancel 1 ada", "cancel 1 ada", "cancel 1 ada", "cancel 1 ada", "delete_namespace 4")
	if entries[2].LoginName != first || entries[3].RoleName != second || entries[4].RoleName != first || entries[4].LoginName == first {
		t.Errorf("the roles are wrong in %s", show(entries))
	}
}

// auditChangedSetting forges the setting pgqueue.audit_discard, in which each discard call stores the location of its audit rows for the
// next call (see _audit_tasks). A forged value must not hide or overwrite a task in the audit log.
func auditChangedSetting(t *testing.T, e *env) {
	ids := e.delayedTasks(t, 4)
	conn := e.session(t, readCommitted)
	set := func(position string) {
		exec(t, conn, "select set_config('pgqueue.audit_discard', $1::text, true)", position)
	}
	exec(t, conn, "begin")
	e.discard(t, conn, ids[0])
	position := value[string](t, conn, "select current_setting('pgqueue.audit_discard')")
	set("other (900,1) (900,1)")
	e.discard(t, conn, ids[1])
	set(position)
	e.discard(t, conn, ids[2])
	exec(t, conn, "savepoint stale")
	set(position)
	wantError(t, gen.Discard(t.Context(), conn, gen.DiscardParams{TaskID: ids[3], Namespace: &e.ns}), "23505")
	exec(t, conn, "rollback to stale; commit")
	e.wantAudit(t, "discard 2", "discard 1")
}
