package pgqueue

import (
	"testing"
	"time"
)

// Kubernetes, ECS and Heroku kill a process 30 s after SIGTERM. By then, the task of a handler that ignores its context must be back.
func TestDefaultShutdownFitsGracePeriod(t *testing.T) {
	t.Parallel()
	if total := defaultDrainTimeout + abandonTimeout + flushTimeout; total >= 30*time.Second {
		t.Errorf("the lease may be closed only after %s", total)
	}
}
