package conn

import (
	"context"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"
)

// serveProbe answers like a primary that needs the given time for a login.
func serveProbe(socket net.Conn, login time.Duration) error {
	backend := pgproto3.NewBackend(socket, socket)
	if _, err := backend.ReceiveStartupMessage(); err != nil {
		return err
	}
	time.Sleep(login)
	backend.Send(&pgproto3.AuthenticationOk{})
	backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	if err := backend.Flush(); err != nil {
		return err
	}
	if _, err := backend.Receive(); err != nil {
		return err
	}
	backend.Send(&pgproto3.RowDescription{Fields: make([]pgproto3.FieldDescription, 4)})
	backend.Send(&pgproto3.DataRow{Values: [][]byte{[]byte("1"), []byte("t"), []byte("0"), []byte("f")}})
	backend.Send(&pgproto3.CommandComplete{CommandTag: []byte("SELECT 1")})
	backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	if err := backend.Flush(); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, socket)
	return err
}

// slowPrimary returns a route to a primary that needs the given time for a login, and the number of connections made to it.
func slowPrimary(t *testing.T, login time.Duration) (*failoverRoute, *atomic.Int32) {
	t.Helper()
	config, err := pgxpool.ParseConfig("postgres://user@127.0.0.1/db?sslmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	var probes atomic.Int32
	config.ConnConfig.DialFunc = func(context.Context, string, string) (net.Conn, error) {
		probes.Add(1)
		client, server := net.Pipe()
		go func() {
			if err := serveProbe(server, login); err != nil {
				t.Errorf("server: %v", err)
			}
		}()
		return client, nil
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	r := &failoverRoute{pool: pool}
	r.tracker = newTracker(r.handleFailover)
	return r, &probes
}

// stall asks for probes for that long, as a stalled call does, and then lets the last one end.
func stall(t *testing.T, r *failoverRoute, d time.Duration) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Millisecond) {
		r.startProbe(t.Context())
	}
	time.Sleep(time.Minute)
}

// L21: while calls are stalled, a primary that answers slowly gets fewer probes than one that answers at once.
func TestProbesSpareSlowPrimary(t *testing.T) {
	for login, want := range map[time.Duration]int32{10 * time.Millisecond: 30, 100 * time.Millisecond: 15, time.Second: 5} {
		synctest.Test(t, func(t *testing.T) {
			r, probes := slowPrimary(t, login)
			stall(t, r, 30*time.Second)
			if got := probes.Load(); got != want {
				t.Errorf("a primary that needs %s for a login got %d probes in 30 s, want %d", login, got, want)
			}
		})
	}
}

// L21: a slow probe that finds a new primary does not delay the next one, which calls on a stuck pool are waiting for.
func TestProbesContinueAfterFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const login = 2 * time.Second
		r, probes := slowPrimary(t, login)
		r.tracker.primaries["the old primary"] = ""
		stall(t, r, login+2*stallTimeout)
		if got := probes.Load(); got != 2 {
			t.Errorf("got %d probes, want 2", got)
		}
	})
}

// L21: if the pool has a long connect_timeout, one of the connections that probe for a new primary uses that timeout. While that probe
// waits, further probes run with the shorter hostTimeout.
func TestProbesHonorConnectTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config, err := pgxpool.ParseConfig("postgres://user@127.0.0.1/db?sslmode=disable&connect_timeout=60")
		if err != nil {
			t.Fatal(err)
		}
		var mu sync.Mutex
		var waits []time.Duration
		config.ConnConfig.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
			begun := time.Now()
			<-ctx.Done()
			mu.Lock()
			defer mu.Unlock()
			waits = append(waits, time.Since(begun))
			return nil, ctx.Err()
		}
		pool, err := pgxpool.NewWithConfig(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		defer pool.Close()
		r := &failoverRoute{pool: pool, tracker: newTracker(nil)}
		for range 2 {
			r.startProbe(t.Context())
			time.Sleep(10 * time.Second)
		}
		time.Sleep(time.Minute)
		mu.Lock()
		defer mu.Unlock()
		if want := []time.Duration{hostTimeout, hostTimeout, time.Minute}; !slices.Equal(waits, want) {
			t.Errorf("the probes waited %v, want %v", waits, want)
		}
	})
}
