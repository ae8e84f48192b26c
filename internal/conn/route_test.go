package conn

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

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
