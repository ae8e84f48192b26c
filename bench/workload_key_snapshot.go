package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// keyBacklog is how many tasks this workload preloads for each second that it will run. The tasks run one at a time, and each start waits
// for two commits: that of the previous task's outcome, and that of the claim. Workers therefore start fewer than keyBacklog tasks per
// second, and the backlog never runs out.
const keyBacklog = 1500

// keySnapshotWorkload measures the throughput of a backlog whose tasks share one resource key of capacity 1, with and without an old
// snapshot in another session.
func keySnapshotWorkload() workload {
	return workload{"key-snapshot", func(e *env) []group {
		g := group{Name: fmt.Sprintf("one resource key of capacity 1 with a backlog, for %s with an old snapshot", e.keyLength), rounds: e.longRounds}
		for _, name := range []string{pgqueueName, pgqueueName + baselineSuffix} {
			g.Variants = append(g.Variants, variant{Name: name, run: func(ctx context.Context, _ int) (sample, error) {
				return e.drainKey(ctx, name == pgqueueName)
			}})
		}
		return []group{g}
	}}
}

// drainKey runs workers on the backlog of one resource key, and measures the rate of the whole run and of each quarter of it. If snapshot
// is true, another session holds a snapshot throughout.
func (e *env) drainKey(ctx context.Context, snapshot bool) (s sample, err error) {
	tasks := int(keyBacklog*e.keyLength.Seconds()) + 1
	i, pool, q, err := e.prepareOneKey(ctx, "capacity => 1", tasks+1)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	// The first claims mark the whole backlog as blocked. Keep that one-time cost out of the measurement.
	if err := holdOneKey(ctx, pool); err != nil {
		return s, err
	}
	_, err = pool.Exec(ctx, "select pgqueue.complete(id, lease_number) from pgqueue.task_live where status = 'RUNNING'")
	if err := errors.Join(err, i.vacuum(ctx)); err != nil {
		return s, err
	}
	release := func() error { return nil }
	if snapshot {
		if release, err = i.holdSnapshot(ctx); err != nil {
			return s, err
		}
	}
	var quarters [4]atomic.Int64
	var handled atomic.Int64
	start, err := e.read(ctx)
	if err == nil {
		err = i.workUntil(ctx, keyWorkers, tasks, e.keyLength, func() {
			handled.Add(1)
			if n := int(4 * time.Since(start.at) / e.keyLength); n < len(quarters) {
				quarters[n].Add(1)
			}
		})
	}
	if err := errors.Join(err, release()); err != nil {
		return s, err
	}
	settled := int(handled.Load())
	if settled == tasks {
		return s, fmt.Errorf("the backlog of %d tasks ran out", tasks)
	}
	if s, err = e.since(ctx, start, settled, time.Since(start.at)); err != nil {
		return s, err
	}
	for n := range quarters {
		s.Windows = append(s.Windows, float64(quarters[n].Load())/(e.keyLength/4).Seconds())
	}
	return s, i.cleanUpOneKey(ctx, q, counts{tasks - settled, settled + 1})
}
