package conn

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

func timeCall(m *lagMeter, roundTrip time.Duration) {
	m.begin()
	time.Sleep(roundTrip)
	m.end(roundTrip, true)
}

// L44: the lag after calls with these round trips, which are a second apart.
func TestLag(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		roundTrips []time.Duration
		want       time.Duration
	}{
		"near":                {[]time.Duration{ms, 400 * ms}, 0},
		"distant":             {[]time.Duration{700 * ms, 400 * ms, 800 * ms}, 0},
		"slow":                {[]time.Duration{ms, 2001 * ms, 901 * ms, ms}, 2000 * ms},
		"slow from the start": {[]time.Duration{3000 * ms, 3000 * ms}, 2500 * ms},
		"one late reply":      {[]time.Duration{ms, 600 * ms, ms, ms, ms}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var m lagMeter
			for _, roundTrip := range c.roundTrips {
				time.Sleep(time.Second)
				timeCall(&m, roundTrip)
			}
			if got := time.Duration(m.lag()); got != c.want {
				t.Errorf("%s: the lag is %s, want %s", name, got, c.want)
			}
			if time.Sleep(maxSilence + ms); m.lag() != 0 {
				t.Errorf("%s: a silent server counts as slow", name)
			}
		})
	}
}

// L21, L44: a primary that goes silent is probed after a second, however distant it is. One that was slow is probed later.
func TestFirstProbe(t *testing.T) {
	for roundTrip, want := range map[time.Duration]time.Duration{400 * time.Millisecond: time.Second, 5 * time.Second: maxPatience} {
		synctest.Test(t, func(t *testing.T) {
			r, probes := slowPrimary(t, 0)
			timeCall(r.meter(), roundTrip)
			stop := r.watchForStall(t.Context(), func() bool { return false })
			time.Sleep(want - time.Millisecond)
			before := probes.Load()
			time.Sleep(2 * time.Millisecond)
			if after := probes.Load(); before != 0 || after != 1 {
				t.Errorf("after a round trip of %s: %d probes just before %s, and %d just after", roundTrip, before, want, after)
			}
			stop()
			time.Sleep(time.Minute)
		})
	}
}

// L44: calls get a pool's only connection in order, and stop waiting for it at their limit.
func TestAdmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a admission
		start, admitted := time.Now(), make([]time.Duration, 4)
		for i := range admitted {
			go func() {
				if err := a.enter(t.Context(), func() int { return 1 }, func() time.Duration { return 5 * time.Second }); err != nil {
					t.Error(err)
				}
				defer a.leave()
				admitted[i] = time.Since(start)
				time.Sleep(2 * time.Second)
			}()
			synctest.Wait()
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if want := []time.Duration{0, 2 * time.Second, 4 * time.Second, 5 * time.Second}; !slices.Equal(admitted, want) || a.calls != 0 {
			t.Errorf("admitted after %v, want %v; %d calls are left", admitted, want, a.calls)
		}
	})
}

// L44: a prompt reply to a probe does not end the lag while a call is still waiting.
func TestPingKeepsLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m lagMeter
		timeCall(&m, 2*time.Second)
		m.begin()
		time.Sleep(maxLagMemory)
		for _, waiting := range []bool{true, false} {
			m.begin()
			m.endPing(time.Millisecond, true)
			if slow := m.lag() > 0; slow != waiting {
				t.Errorf("a call is waiting: %t, the server is slow: %t", waiting, slow)
			}
			if waiting {
				m.end(0, false)
			}
		}
	})
}

// L16, L44: a slow server explains a timeout, but not a refused connection, which is an outage until the next reply.
func TestOutageOfASlowServer(t *testing.T) {
	for failure, want := range map[error]bool{os.ErrDeadlineExceeded: true, errors.New("connection refused"): false} {
		synctest.Test(t, func(t *testing.T) {
			config, err := pgxpool.ParseConfig("host=127.0.0.1 sslmode=disable")
			if err != nil {
				t.Fatal(err)
			}
			config.ConnConfig.DialFunc = func(context.Context, string, string) (net.Conn, error) { return nil, failure }
			pool, err := pgxpool.NewWithConfig(t.Context(), config)
			if err != nil {
				t.Fatal(err)
			}
			defer pool.Close()
			w, err := newWorkerPools(t.Context(), pool, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer w.close()
			timeCall(w.route.meter(), 5*time.Second)
			if err := w.use(t.Context(), Worker, func(*pgx.Conn) error { return nil }); !errors.Is(err, failure) {
				t.Fatalf("the call returned %v, want %v", err, failure)
			}
			if got := w.reachable(t.Context()); got != want {
				t.Errorf("after %q, the server is reachable: %t", failure, got)
			}
			if timeCall(w.route.meter(), time.Second); !w.reachable(t.Context()) {
				t.Errorf("after %q and a reply, the server is not reachable", failure)
			}
		})
	}
}
