package main

import (
	"errors"
	"time"
)

// selectEnqueues implements the flag --enqueues, which measures only the enqueue figures that the documentation quotes. It selects those
// measurements by setting the filters --only, --cells and --systems, and fails if the user has already set one of them.
func (o *options) selectEnqueues() error {
	if o.only != "" || o.cells.re != nil || o.systems.re != nil {
		return errors.New("--enqueues cannot be combined with --only, --cells or --systems")
	}
	o.only, o.interleave = "enqueue,duplicates,bulk,request-kinds,transactions,live-traffic", true
	return errors.Join(
		o.cells.set(`^new keys, (1|8|(16|64) callers on 8) |^duplicates of 1000 tasks, 8 |^1,000 new keys a call, . connections?$|^kinds|transaction`),
		o.systems.set(`^(pgqueue(, (no options|window keys|key from the payload|LATEST))?|River.*|graphile.*)$`),
	)
}

// enqueueScale returns s with the workload sizes of an --enqueues run. If quick is true, the sizes are
// only large enough to check that every measurement works.
func enqueueScale(s scale, quick bool) scale {
	s.rounds, s.cell, s.warm = 3, time.Second, 300*time.Millisecond
	if quick {
		s.rounds, s.cell, s.warm = 1, 200*time.Millisecond, 100*time.Millisecond
	}
	return s
}
