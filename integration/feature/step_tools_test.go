package integration_test

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func TestE7_SuspendedTasksAreBlockedAndRunNowEndsOnlySleeps(t *testing.T) {
	t.Parallel()
	s := newEnv(t).newStepEnv(t)
	s.must(s.pool, "select pgqueue.fail(@, 'boom', retry_after => '0', namespace => $1)")
	for _, c := range []struct{ call, listed, afterRunNow string }{{"sleep(@, 'a'", "sleep a", ""}, {"await_signal(@, 'b'", "signal b", "signal b"}} {
		s.resume()
		s.must(s.pool, "select pgqueue.sleep(@, 'a', '1 hour', $1), pgqueue."+c.call+", '1 hour', $1)")
		s.suspend(s.pool)
		for _, check := range [][2]string{
			{"select concat(retrying, scheduled, blocked) from pgqueue.count_waiting($1)", "001"},
			{"select count(*)::text from pgqueue.list_causes(namespace => $1)", "0"},
			{"select t.waits_for from pgqueue.find_tasks('{BLOCKED}', namespace => $1) f, pgqueue.list_tasks(f.task_ids, $1) t", c.listed},
			{"select concat(waits_for) from pgqueue.run_now('{" + s.claimed.ID.String() + "}', namespace => $1)", c.afterRunNow},
		} {
			if got := value[string](t, s.pool, check[0], s.ns); got != check[1] {
				t.Errorf("%s: %q, want %q", check[0], got, check[1])
			}
		}
	}
	s.wantNotDue()
	s.wantSteps("a DONE, b WAITING")
}

func TestStepsInCLIAndUI(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := newCLIEnv(t, cliBinary(t))
	ui := e.ui(t, pgqueueui.Options{AllowWrite: true})
	s := &stepEnv{env: e, t: t, leaseID: e.lease(t, time.Hour)}
	s.claimed.ID = e.create(t, e.active("k"))
	id := s.claimed.ID.String()
	for _, startOver := range []func(){
		func() { cli.run(t, "", "retry", id, "--start-over") },
		func() {
			ui.get(t, "/operate?do=retry&id="+id, http.StatusOK, "start_over")
			ui.send(t, http.MethodPost, "/operate", url.Values{"do": {"retry"}, "id": {id}, "start_over": {"true"}}, nil)
		},
	} {
		s.resume()
		s.must(s.pool, `select pgqueue.save_step(@, 'charge', '"<ch_1>"', $1)`)
		s.must(s.pool, `select pgqueue.save_step_error(@, 'card', '{"message": "<declined>"}', $1)`)
		s.awaitPaid(s.pool, "WAITING")
		s.suspend(s.pool)
		wantInOutput(t, cli.run(t, "", "task", id), "waits for     signal paid", `Step "charge" saved`, "<ch_1>", `Step "card" failed`, "<declined>")
		wantInOutput(t, cli.run(t, "", "run-now", id), "UNCHANGED", "waits for signal paid")
		ui.get(t, "/tasks/"+id, http.StatusOK, "Waits for signal paid", "saved", "&lt;ch_1&gt;", "&lt;declined&gt;")
		wantInOutput(t, cli.run(t, "7", "signal", "paid", "-", "--name", "send", "--active-key", "k"), "SENT "+id)
		wantInOutput(t, cli.run(t, "", "signal", "paid", "8", "--id", id[28:], "--json"), `"DUPLICATE"`)
		cli.run(t, "", "cancel", id)
		s.wantSteps(`charge DONE "<ch_1>", paid UNREAD 7`)
		startOver()
		s.wantSteps("")
	}
}

// exampleOrder runs the example of order fulfillment with two orders. One is paid and must be shipped. The other times out while it waits
// for the payment, and its reservation must be released.
func exampleOrder(t *testing.T, s exampleEnv, command string) {
	exec(t, s.pool, "delete from public.shop_reservation")
	const place = `select task_id::text from pgqueue.enqueue('fulfill_order', jsonb_build_object('order_id', $1::integer, 'items', array['a', 'b']),
		queue => 'orders')`
	paid, unpaid := value[string](t, s.pool, place, 1), value[string](t, s.pool, place, 2)
	s.succeeds(t, command)
	exec(t, s.pool, "select pgqueue.send_signal('paid', 'true', $1), pgqueue.reschedule($2, delay => '0')", paid, unpaid)
	s.succeeds(t, command)
	states := value[string](t, s.pool, "select string_agg(state, ' ' order by order_id) from public.shop_reservation")
	charge := value[string](t, s.pool, "select result #>> '{}' from pgqueue.list_steps($1) where name = 'charge'", paid)
	if states != "shipped released" || charge != "ch_"+uuid.NewSHA1(uuid.MustParse(paid), []byte("charge")).String() {
		t.Errorf("%s: orders are %s, the charge is %s", command, states, charge)
	}
}

// exampleRefund runs an order with an item that cannot be packed, and one that is cancelled while it waits for its payment.
func exampleRefund(t *testing.T, s exampleEnv) {
	const command = "go run ./examples/go/order"
	exec(t, s.pool, "delete from public.shop_reservation")
	const place = "select task_id::text from pgqueue.enqueue('fulfill_order', $1::text::jsonb)"
	unpackable := value[string](t, s.pool, place, `{"order_id": 1, "items": ["book", "unicorn"]}`)
	cancelled := value[string](t, s.pool, place, `{"order_id": 2}`)
	s.succeeds(t, command)
	exec(t, s.pool, "select pgqueue.send_signal('paid', 'true', $1), pgqueue.cancel($2)", unpackable, cancelled)
	s.succeeds(t, command)
	states := value[string](t, s.pool, "select string_agg(state, ' ' order by order_id) from public.shop_reservation")
	children := value[string](t, s.pool, "select string_agg(status::text, ' ') from pgqueue.list_children($1)", unpackable)
	if states != "refunded refunded" || children != "SUCCESSFUL DISCARDED" {
		t.Errorf("orders are %s, the children %s", states, children)
	}
}
