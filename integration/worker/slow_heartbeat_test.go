package worker_test

import (
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// When a heartbeat is slow, the worker leaves it running and sends the next one on another connection. If the slow heartbeat succeeds
// later, the worker accepts it as a renewal.
func TestSlowHeartbeatStillCounts(t *testing.T) {
	slow.Long(t)
	NotOnCitus(t, "the test adds a trigger")
	t.Parallel()
	h := NewClientEnv(t, pgtest.Private())
	// The first heartbeat waits for a lock. All later ones fail, as does opening a second lease.
	h.Exec(t, `create sequence public.heartbeats;
		create function public.delay_heartbeat() returns trigger language plpgsql as $$
		begin
			case nextval('public.heartbeats')
				when 1 then null; -- open_lease
				when 2 then perform pg_advisory_xact_lock(1);
				else raise exception 'injected fault';
			end case;
			return null;
		end $$;
		create trigger delay_heartbeat before insert or update of renewed_at on pgqueue.lease execute function public.delay_heartbeat()`)
	holder := h.DB.Conn(t)
	Exec(t, holder, "select pg_advisory_lock(1)")
	w := noopWorker(h, func(c *pgqueue.WorkerConfig) { c.Lease = 6 * time.Second })
	StartWorker(t, w)
	h.AwaitRow(t, "select from public.heartbeats where last_value > 2")
	opened := w.Health().LastHeartbeat
	Exec(t, holder, "select pg_advisory_unlock(1)")
	Eventually(t, func() bool { return w.Health().LastHeartbeat.After(opened) }, func() string { return "the late heartbeat was dropped" })
}

// If a shutdown does not have to wait for handlers, it can spend the time reserved for them on closing the lease. Here, closing takes 4.1
// seconds, which exceeds the worker's closeTimeout of 4 seconds, and must still succeed.
func TestSlowCloseSucceeds(t *testing.T) {
	slow.Long(t)
	NotOnCitus(t, "the test adds a trigger")
	t.Parallel()
	h := NewClientEnv(t, pgtest.Private())
	h.Exec(t, `create function public.delay_close() returns trigger language plpgsql as $$ begin perform pg_sleep(4.1); return null; end $$;
		create trigger delay_close before update of closed_at on pgqueue.lease execute function public.delay_close()`)
	if err := noopWorker(h).RunUntilEmpty(t.Context()); err != nil {
		t.Error(err)
	}
	wantNoLease(t, h)
}
