//go:build unix

package documents_test

import (
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// These tests run the recipes of "Act on a query's rows" where the forms that the page warns of go wrong.

const countTasks = "select count(*) from pgqueue.task_view"

// recipe returns the SQL block of docs/clients/plain-sql.md that has the prefix.
func recipe(t *testing.T, prefix string) string {
	t.Helper()
	for _, b := range readDocument(t, "docs/clients/plain-sql.md").blocks {
		if strings.HasPrefix(b.text, prefix) {
			return strings.TrimSuffix(b.text, ";\n")
		}
	}
	t.Fatalf("no block starts with %q", prefix)
	return ""
}

// newShop returns a session with that many orders, of which every fifth has no invoice. It joins in the order of a query's text, which
// the planner may also choose by itself.
func newShop(t *testing.T, orders int) *pgx.Conn {
	t.Helper()
	conn := pgtest.New(t, pgtest.Private()).Conn(t)
	execute(t, conn, "set search_path = public; "+recipe(t, "create table if not exists orders"))
	execute(t, conn, "insert into orders select generate_series(1, $1::integer)", orders)
	execute(t, conn, `insert into invoices select id from orders where id % 5 <> 0; analyze orders, invoices;
		set join_collapse_limit = 1; set jit = off`)
	return conn
}

// effect returns the result of the query count after the statements, and rolls them back.
func effect(t *testing.T, conn *pgx.Conn, statements, count string) int {
	t.Helper()
	execute(t, conn, "begin; "+statements)
	defer execute(t, conn, "rollback")
	return value[int](t, conn, count)
}

func TestQueryRows_Enqueue(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const (
		call    = "pgqueue.enqueue('write_invoice', to_jsonb(o.id))"
		missing = " where not exists (select from invoices i where i.order_id = o.id)"
		joined  = "select e.task_id from orders o, " + call + " e" + missing
		listed  = "select " + call + " from orders o" + missing
	)
	conn, safe := newShop(t, 50), recipe(t, "select count(pgqueue.enqueue(")
	for name, c := range map[string]struct{ before, naive, after string }{
		"hash join":    {"set enable_mergejoin = off; set enable_nestloop = off;", joined, ""},
		"merge join":   {"set enable_hashjoin = off; set enable_nestloop = off;", joined, ""},
		"nested loop":  {"set enable_hashjoin = off; set enable_mergejoin = off;", joined, ""},
		"outer limit":  {"select * from (", listed, ") q limit 1"},
		"outer filter": {"select where exists (", listed, ")"},
		"cursor":       {"declare c cursor for ", listed, "; fetch 1 from c"},
	} {
		if effect(t, conn, c.before+c.naive+c.after, countTasks) == 10 {
			t.Errorf("%s: the naive form works, so this case tests nothing", name)
		}
		for _, aggregate := range []string{"count", "jsonb_agg"} {
			if got := effect(t, conn, c.before+strings.Replace(safe, "count", aggregate, 1)+c.after, countTasks); got != 10 {
				t.Errorf("%s: %s enqueued %d tasks, want 10", name, aggregate, got)
			}
		}
	}
	if got := effect(t, conn, "with unread as materialized ("+safe+") select", countTasks); got != 0 {
		t.Errorf("a CTE that nothing reads enqueued %d tasks", got)
	}
}

func TestQueryRows_RepeatedArguments(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	conn := newShop(t, 0)
	execute(t, conn, `alter table orders drop constraint orders_pkey cascade;
		insert into orders select n % 2 from generate_series(1, 100) n; analyze orders`)
	for name, naive := range map[string]string{
		"constant": "with o as materialized (select id from orders) select e.task_id from o, pgqueue.enqueue('write_invoice') e",
		"Memoize": `select e.task_id
			from orders o, pgqueue.enqueue_many(jsonb_build_array(jsonb_build_object('task_name', 'write_invoice', 'payload', o.id))) e`,
	} {
		if effect(t, conn, naive, countTasks) == 100 {
			t.Errorf("%s: the naive form works, so this case tests nothing", name)
		}
	}
	if got := effect(t, conn, recipe(t, "select count(pgqueue.enqueue("), countTasks); got != 100 {
		t.Errorf("enqueued %d tasks, want 100", got)
	}
}

func TestQueryRows_Repair(t *testing.T) {
	slow.Test(t)
	if os.Getenv(pgtest.CitusURLEnv) != "" {
		t.Skip("on Citus, a query of task_view cannot call retry")
	}
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	execute(t, conn, `select pgqueue.enqueue('write_invoice', max_attempts => 1) from generate_series(1, 20);
		select pgqueue.fail(id, lease_number, 'down') from pgqueue.claim(pgqueue.open_lease('w'), max_tasks => 20)`)
	const (
		naive = "select t.id from pgqueue.task_view t, pgqueue.retry(t.id) r where t.status = 'FAILED' order by t.finished_at limit 10"
		ready = countTasks + " where status = 'READY'"
	)
	if effect(t, conn, naive, ready) == 10 {
		t.Error("the naive form works, so this case tests nothing")
	}
	if got := effect(t, conn, recipe(t, "select count(pgqueue.retry("), ready); got != 10 {
		t.Errorf("retried %d tasks, want 10", got)
	}
}

// The backfill's first batch has nothing to enqueue, and its third fails after the enqueue. An order arrives meanwhile.
func TestQueryRows_BackfillResumes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	conn, loop := newShop(t, 2100), recipe(t, "do $$")
	execute(t, conn, recipe(t, "create table backfill"))
	execute(t, conn, `insert into invoices select generate_series(5, 1000, 5); insert into orders values (2105);
		alter table backfill add constraint interruption check (done_id <= 2000)`)
	if _, err := conn.Exec(t.Context(), loop); err == nil || !strings.Contains(err.Error(), "interruption") {
		t.Fatalf("the backfill was not interrupted: %v", err)
	}
	wantOrdersUpTo := func(last int) {
		t.Helper()
		got := value[string](t, conn, "select array(select payload ->> 'order_id' from pgqueue.task_view order by 1)::text")
		if got != value[string](t, conn, "select array(select generate_series(1005, $1::integer, 5))::text", last) {
			t.Fatalf("want a task for every fifth order from 1005 to %d: %s", last, got)
		}
	}
	wantOrdersUpTo(2000)
	execute(t, conn, "alter table backfill drop constraint interruption")
	for range 2 {
		execute(t, conn, loop)
		wantOrdersUpTo(2100)
	}
}

func execute(t *testing.T, conn *pgx.Conn, statements string, args ...any) {
	t.Helper()
	if _, err := conn.Exec(t.Context(), statements, args...); err != nil {
		t.Fatalf("%s: %v", statements, err)
	}
}

func value[T any](t *testing.T, conn *pgx.Conn, query string, args ...any) (result T) {
	t.Helper()
	if err := conn.QueryRow(t.Context(), query, args...).Scan(&result); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return result
}
