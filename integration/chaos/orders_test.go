package main

import (
	"context"
	"flag"
	"fmt"
	"syscall"
	"testing"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

var orders = flag.Int("orders", 200, "orders in TestH4_OrdersUnderFaults")

// The test enqueues orders in batches and injects one fault during each batch. After each fault it acts as an operator, and tries to retry
// the newest FAILED and LOST orders without checking whether their refunds have started. Every charged order must be either shipped or
// refunded, exactly once.
func TestH4_OrdersUnderFaults(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	c, err := startCluster(ctx, nil, `
		create table chaos.payment (key text primary key, order_id integer, charged boolean);
		create table chaos.ledger (order_id integer, effect text);
		create function chaos.retry(id uuid) returns integer language plpgsql as $$
		begin
			perform pgqueue.retry(id);
			return 1;
		exception when sqlstate 'PQ009' then
			return 0;
		end $$;`)
	if c != nil {
		defer func() { noError(t, c.close(context.WithoutCancel(ctx))) }()
	}
	noError(t, err)
	count := func(query string, args ...any) int {
		t.Helper()
		n, err := one[int](ctx, c.admin(), query, args...)
		noError(t, err)
		return n
	}
	client, err := pgqueue.NewClient(ctx, c.admin(), pgqueue.Config{})
	noError(t, err)
	noError(t, client.Register(ctx, orderType))
	workers := []*supervisor{{name: "w1"}, {name: "w2"}}
	for _, w := range workers {
		w.url, w.dir, w.orders, w.onUnexpectedExit = c.primary.TCPURL, dir, true, func(err error) { t.Error(err) }
		noError(t, w.start())
		defer func() { noError(t, w.process.kill()) }()
	}
	kill := func(w *supervisor) {
		noError(t, w.process.kill())
		noError(t, w.start())
	}
	restart := func(*supervisor) {
		noError(t, c.primary.Halt(ctx, devserver.Immediate))
		noError(t, c.primary.Start(ctx))
		c.admin().Reset()
	}
	freeze := func(w *supervisor) {
		noError(t, w.process.cmd.Process.Signal(syscall.SIGSTOP))
		sleep(ctx, leaseLength+3*reapInterval)
		noError(t, w.process.cmd.Process.Signal(syscall.SIGCONT))
	}
	faults := []func(*supervisor){kill, restart, kill, kill, freeze}
	batch, retried := max(1, min(500, *orders/2)), 0
	for n := 0; n*batch < *orders; n++ {
		size := count(`select count(pgqueue.enqueue('order', to_jsonb(i), max_attempts => 1 + (i % 3 = 0)::integer))
			from generate_series($1::integer, $2) i`, n*batch+1, min((n+1)*batch, *orders))
		noError(t, c.await(ctx, "orders to be charged", fmt.Sprintf("select count(*) - %d from chaos.payment", n*batch+size/2)))
		faults[n%len(faults)](workers[n%len(workers)])
		retried += count(`select coalesce(sum(chaos.retry(t.id)), 0) from (
			select id from pgqueue.task where name = 'order' and status in ('FAILED', 'LOST') order by id desc limit 25) t`)
	}
	noError(t, c.await(ctx, "all tasks to end", "select 1 - count(*) from pgqueue.task where status in ('READY', 'RUNNING')"))

	for problem, query := range map[string]string{
		"orders are not charged and then shipped or refunded exactly once": `select count(*)
			from (select order_id, count(*) as n from chaos.payment where charged group by 1) p
			full join (select order_id, count(*) as n from chaos.ledger group by 1) l using (order_id)
			where (p.n, l.n) is distinct from (1, 1)`,
		"orders were neither charged nor voided": fmt.Sprintf("select %d - count(distinct order_id) from chaos.payment", *orders),
		"refunds failed":                         "select count(*) from pgqueue.task where name = 'refund' and status in ('FAILED', 'LOST')",
		"invariants are violated":                "select count(*) from pgqueue.check_invariants()",
	} {
		if n := count(query); n != 0 {
			t.Errorf("%d %s", n, problem)
		}
	}
	refunded := count("select count(*) from chaos.ledger where effect = 'refund'")
	if refunded == 0 {
		t.Error("no order was refunded")
	}
	t.Logf("%d shipped, %d refunded, %d not charged; %d retried before their refund; %d LOST, %d of them after shipping, %d with an unsaved charge",
		count("select count(*) from chaos.ledger where effect = 'ship'"), refunded, count("select count(*) from chaos.payment where not charged"), retried,
		count("select count(*) from pgqueue.task where status = 'LOST'"),
		count("select count(*) from pgqueue.task t, pgqueue.list_steps(t.id) s where t.status = 'LOST' and s.name = 'ship'"),
		count(`select count(*) from pgqueue.task t join chaos.payment p on p.order_id = t.payload::integer and p.charged
			where t.status = 'LOST' and not exists (select from pgqueue.list_steps(t.id))`))
}
