package model_test

import (
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// Z12: the model allows await_children to be refused only where the database must refuse it. Generated histories rarely get there.
func TestAwaitCycle(t *testing.T) {
	slow.Long(t)
	if *schemaFile != "" {
		t.Skip("needs the current schema")
	}
	start := func(h *history) variant { return awaitCycle{newSequential(h)} }
	if d := play(newDatabase(t, 0), plan{steps: []uint64{1}}, counts{}, start); d != nil {
		t.Fatalf("%s: %s", d.rule, d.detail)
	}
}

// awaitCycle is a fixed history, in which a grandchild is behind its running grandparent in a sequence.
type awaitCycle struct{ *sequential }

func (s awaitCycle) step() {
	free := args{"task_name": plainType, "max_attempts": 1}
	inSequence := args{"task_name": plainType, "max_attempts": 1, "sequence_key": declaredSequence + "x"}
	enqueue := newCall("enqueue_many", args{})
	enqueue.items = []args{inSequence}
	s.do(enqueue)
	s.await(s.claimAndSpawn(free), "ALL", false)
	parent := s.claimAndSpawn(inSequence, free)
	s.await(parent, "ALL", true)
	s.await(parent, "FIRST", false) // the other child can end this wait
}

// claimAndSpawn starts the only task that can run, and gives it children.
func (s awaitCycle) claimAndSpawn(children ...args) *task {
	claimed := s.do(newCall("claim", args{"lease_id": s.leases[0].value, "queues": queues, "max_tasks": 1}))
	t := s.model.byID[decode[row](claimed)[0].ID]
	spawn := newCall("spawn_children", args{"task_id": t.id, "lease_number": t.number, "name": "children"})
	spawn.items = children
	s.do(spawn)
	return t
}

func (s awaitCycle) await(t *task, until string, refused bool) {
	c := newCall("await_children", args{
		"task_id": t.id, "lease_number": t.number, "name": until, "children": "children", "until": until, "timeout": day,
	})
	same("Z12 the model allows a refusal", until, s.model.awaitClosesCycle(c), refused)
	same("Z12 the database refuses", until, s.do(c).code != "", refused)
}
