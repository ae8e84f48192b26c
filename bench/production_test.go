package main

import (
	"context"
	"slices"
	"testing"
	"time"
)

// The profile's delays are lower bounds, so a busy machine cannot fail this test.
func TestProduction(t *testing.T) {
	ctx := t.Context()
	e, err := newEnv(ctx, options{quick: true, production: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := e.close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	pool, err := openPool(ctx, e.base.String(), 1)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	for statement, least := range map[string]time.Duration{
		"select 1": time.Millisecond, "select pg_logical_emit_message(true, 'bench', '')": 6 * time.Millisecond,
	} {
		for range 2 { // the first call is slow anyway
			start := time.Now()
			if _, err := pool.Exec(ctx, statement); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(start); took < least {
				t.Errorf("%s took only %v", statement, took)
			}
		}
	}
	var long string
	if err := pool.QueryRow(ctx, "select repeat('x', 1000000)").Scan(&long); err != nil || len(long) != 1_000_000 {
		t.Errorf("a long reply has %d bytes: %v", len(long), err)
	}
	for _, s := range []system{pgqueueSystem(), riverSystem()} {
		found, err := e.application(ctx, s, deployment{workers: 1, queues: 2}, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, started := found.Extra["start_p50_ms"]; !started || found.Extra["caller_p50_ms"] < 4 { // four round trips
			t.Errorf("%s: %v", s.name, found.Extra)
		}
	}
}

func TestProductionNeedsOwnServer(t *testing.T) {
	if _, err := parse([]string{"--production", "--database-url", "postgres:///bench"}); err == nil {
		t.Error("both flags were accepted")
	}
}

func TestDeploymentDealsQueues(t *testing.T) {
	for d, want := range map[deployment][]string{{1, 3}: {"q0", "q1", "q2"}, {2, 4}: {"q1", "q3"}, {16, 8}: {"q7"}, {16, 1}: {"q0"}} {
		if got := d.queuesOf(d.workers - 1); !slices.Equal(got, want) {
			t.Errorf("%v: the last worker has %v", d, got)
		}
	}
}
