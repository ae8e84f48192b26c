//go:build unix

package main

import (
	"context"
	_ "embed"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/internal/mistake"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

//go:embed schema.sql
var schema string

// results has a query for each recipe, and the rows that it returns after the recipe's first run.
var results = map[string]struct{ query, rows string }{
	// One event is delivered twice.
	"webhook": {"select order_id, amount from payments", "(42,990)"},
	// One event is sent twice.
	"subscribers": {"select user_id, amount from accounts full join credits using (user_id)", "(7,10)"},
	"events": {
		"select customer, string_agg(kind, '/' order by id) from applied_events group by customer order by customer",
		"(1,opened/upgraded/closed) (2,opened/closed)",
	},
	// The second order is out of stock.
	"compensation": {
		`select order_id, c.state, count(s.order_id) as shipments
		from provider_charges c left join shipments s using (order_id) group by c.key, order_id order by order_id`,
		"(1,charged,1) (2,voided,0)",
	},
	"fan-out": {"select name, total from reports", "(Q1,123)"},
	// The second code has already expired.
	"expiry": {
		`select t.payload ->> 'phone', t.status, count(s.key) as sent
		from pgqueue.task_view t left join provider_sms s on s.key = t.id::text where t.name = 'send_code' group by 1, 2 order by 1`,
		"(555-0101,SUCCESSFUL,1) (555-0102,DISCARDED,0)",
	},
	// One of 251 readings is invalid.
	"batching": {"select count(*) as readings, count(distinct sensor) as sensors from readings", "(250,250)"},
	// The provider rejects its second request.
	"back-off": {"select count(*) as sent, count(distinct recipient) as recipients from provider_mail", "(4,4)"},
	// Tenant 2 is last in the queue, but does not wait for tenant 1's backlog. The tenants are ordered by the start of their last task.
	"tenants": {
		`select tenant, count(*) as files from imported i group by tenant order by (
			select max(started_at) from pgqueue.task_view t where t.name = 'import_file' and (t.payload ->> 'tenant')::integer = i.tenant)`,
		"(2,1) (1,30)",
	},
}

func TestMain(m *testing.M) { os.Exit(pgqueuetest.Main(m, pgqueuetest.Options{})) }

func TestRecipes(t *testing.T) {
	slow.Long(t) // the invalid reading waits through two backoffs
	ctx := startWorker(t)
	for name, recipe := range recipes {
		t.Run(name, func(t *testing.T) {
			want, ok := results[name]
			if !ok {
				t.Fatal("add this recipe to results")
			}
			must(t, recipe.produce(ctx))
			must(t, waitUntilIdle(ctx))
			wantRows(t, want.query, want.rows)
		})
	}
}

func wantRows(t *testing.T, query, want string) {
	t.Helper()
	var rows string
	must(t, pool.QueryRow(t.Context(), "select array_to_string(array(select r::text from ("+query+") r), ' ')").Scan(&rows))
	if rows != want {
		t.Errorf("got the rows %s, want %s", rows, want)
	}
}

// connectToNewDatabase points pool and client at a database with the recipes' tables.
func connectToNewDatabase(t *testing.T) {
	t.Helper()
	t.Setenv("DATABASE_URL", pgqueuetest.URL(t))
	must(t, connect(t.Context(), pgqueue.Config{Logger: slog.New(slog.NewTextHandler(checkedLog{t}, nil))}))
	t.Cleanup(pool.Close)
	execute(t, schema)
}

func execute(t *testing.T, statements string) {
	t.Helper()
	_, err := pool.Exec(t.Context(), statements)
	must(t, err)
}

// startWorker runs the recipes' worker on a new database until the test ends. The returned context ends if the worker stops early.
func startWorker(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	connectToNewDatabase(t)
	worker, err := newWorker(ctx)
	must(t, err)
	stopped := make(chan error, 1)
	go func() {
		defer cancel()
		stopped <- worker.Run(ctx)
	}()
	t.Cleanup(func() { must(t, <-stopped) })
	return ctx
}

// checkedLog is a log that fails the test if the client warns of a mistake in a recipe.
type checkedLog struct{ t *testing.T }

func (l checkedLog) Write(line []byte) (int, error) {
	if mistake.Warning.Match(line) {
		l.t.Errorf("a recipe gets a warning: %s", line)
	}
	return os.Stderr.Write(line)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
