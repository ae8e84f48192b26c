package pgqueue

import (
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// D11: a worker compares declarations only after a change, so that an idle one makes no call for them.
func TestDeclarationWatchWaitsForChanges(t *testing.T) {
	board := newJobBoard(func() conn.Lag { return 0 })
	w := &Worker{client: &Client{declarations: newOwnDeclarations()}, board: board, leases: &leases{current: &lease{}}}
	watch := &declarationWatch{worker: w}
	want := func(outdated bool, when string) {
		t.Helper()
		if watch.outdated() != outdated {
			t.Errorf("%s, outdated is %t", when, !outdated)
		}
	}
	w.board.report([]string{"declarations:1"})
	want(false, "if the client has declared nothing")
	w.client.declarations.setType(gen.DeclareTaskParams{TaskName: "t"})
	want(true, "after Register")

	watch.storedVersion, watch.ownChanges, watch.lease = "declarations:1", 1, w.leases.current
	w.board.report([]string{"declarations:1", "reap"})
	w.leases.current = &lease{}
	want(false, "with the same version and no differences")
	watch.differences = []string{"a difference"}
	want(true, "with differences and a new lease")
	watch.lease = w.leases.current
	want(false, "with recorded differences")
	w.board.report([]string{"declarations:2"})
	want(true, "with a new version")
}
