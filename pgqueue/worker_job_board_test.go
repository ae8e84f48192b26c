package pgqueue

import (
	"encoding/json"
	"log/slog"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/internal/conn"
)

// L44: the rules for maintenance that all workers share, from the file that the tests of Python and Node read too.
func TestSharedMaintenanceRules(t *testing.T) {
	t.Parallel()
	var vectors struct {
		Jobs []string
		Slow []struct{ Lag, Takeover float64 }
	}
	text, err := os.ReadFile("../integration/testdata/worker_rule_vectors.json")
	if err == nil {
		err = json.Unmarshal(text, &vectors)
	}
	if err != nil || len(vectors.Slow) == 0 {
		t.Fatalf("no vectors: %v", err)
	}

	var jobs []string
	for _, job := range NewWorker(&Client{log: slog.Default()}, WorkerConfig{}).newMaintenance().jobs() {
		if job.name != "abandoned" { // a finding, which run_job does not run
			jobs = append(jobs, job.name)
		}
	}
	if slices.Sort(jobs); !slices.Equal(jobs, vectors.Jobs) {
		t.Errorf("the jobs are %v, want %v", jobs, vectors.Jobs)
	}
	for _, v := range vectors.Slow {
		board := newJobBoard(func() conn.Lag { return conn.Lag(v.Lag * float64(time.Second)) })
		board.stagger = 1
		if got := board.takeoverDelay("archive").Round(time.Millisecond); got.Seconds() != v.Takeover {
			t.Errorf("with a lag of %v s, a takeover waits %s, want %v s", v.Lag, got, v.Takeover)
		}
	}
}
