//go:build unix

package documents_test

import (
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

func TestCancelByKeyStopsTaskAndFollower(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	conn := pgtest.New(t, pgtest.Private()).Conn(t)
	const send = "select pgqueue.enqueue('send_reminder', active_key => 'order:43', on_duplicate => 'LATEST');"
	execute(t, conn, send+"select pgqueue.claim(pgqueue.open_lease('w'));"+send)
	for _, b := range readDocument(t, "docs/guide/basics.md").blocks {
		if _, statement, found := strings.Cut(b.text, "\\gset\n"); found && strings.Contains(statement, "'order:43'") {
			execute(t, conn, statement)
		}
	}
	if n := value[int](t, conn, countTasks+" where cancel_requested_at is not null"); n != 2 {
		t.Errorf("%d tasks are cancelled, want 2", n)
	}
}

func TestDebouncingTriggerEnqueuesEachKeyOnce(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	conn := pgtest.New(t, pgtest.Private()).Conn(t)
	execute(t, conn, "set search_path = public; "+recipe(t, "create table products"))
	execute(t, conn, "insert into products select n % 3 from generate_series(1, 3000) n")
	// A task that has been replaced has a generation.
	if n := value[int](t, conn, "select count(*) from pgqueue.task where generation is null"); n != 3 {
		t.Errorf("%d tasks were written once, want 3", n)
	}
}
