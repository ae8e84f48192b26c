package enqueue_test

import (
	"fmt"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// B1: a batch that repeats LATEST keys leaves each key's last payload, and does not write the others.
func TestB1_RepeatedLatestKeyIsWrittenOnce(t *testing.T) {
	slow.Long(t)
	NotOnCitus(t, "the coordinator does not count the pages of the shards")
	e := NewEnv(t, pgtest.Alone())
	conn := e.Session(t, ReadCommitted)
	pages := func(n int) int64 {
		return PagesRead(t, conn, fmt.Sprintf(`select count(*) from pgqueue.enqueue_many((
			select jsonb_agg(jsonb_build_object('task_name', 'sync', 'payload', i, 'active_key', concat(%[1]d, ':', i %% 2),
				'on_duplicate', 'LATEST', 'delay', '10 seconds') order by i)
			from generate_series(1, %[1]d) i), namespace => '%s')`, n, e.NS))
	}
	if few, many := pages(50), pages(500); many > 12*few {
		t.Errorf("50 requests read %d pages, and 500 read %d", few, many)
	}
	got := Value[string](t, e.Pool, "select string_agg(payload::text, ' ' order by payload) from pgqueue.task_view where namespace = $1::text", e.NS)
	if want := "49 50 499 500"; got != want {
		t.Errorf("the payloads are %s, want %s", got, want)
	}
}
