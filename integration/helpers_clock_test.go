package integration_test

import (
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/integration/pgtest"
)

// clock controls the time that pgqueue._now returns in one test database. The time is stored in PostgreSQL sequences, which are not
// transactional, so even an open REPEATABLE READ transaction sees it change.
type clock struct{ e *env }

// withClock replaces pgqueue._now. It reads the sequences with pg_sequence_last_value, not with SELECT FROM. The pgqueue functions turn
// enable_seqscan off, which gives a scan of a sequence such a high estimated cost that it would trigger JIT compilation in every call.
var withClock = pgtest.WithSetup(
	"create schema pgqueue_test",
	"create sequence pgqueue_test.stopped_at minvalue 0 start 0",
	"create sequence pgqueue_test.ahead_by minvalue 0 start 0",
	`create or replace function pgqueue._now() returns timestamptz language sql volatile as $$
		select case when coalesce(pg_sequence_last_value('pgqueue_test.stopped_at'), 0) = 0 then clock_timestamp()
				else timestamptz 'epoch' + pg_sequence_last_value('pgqueue_test.stopped_at') * interval '1 microsecond' end
			+ coalesce(pg_sequence_last_value('pgqueue_test.ahead_by'), 0) * interval '1 microsecond' $$`)

// newClockEnv makes an environment whose clock the test can stop and move.
func newClockEnv(t testing.TB, options ...pgtest.Option) (*env, clock) {
	t.Helper()
	e := newEnv(t, append(options, withClock)...)
	return e, clock{e}
}

// stop holds the clock at an instant.
func (c clock) stop(t testing.TB, at time.Time) {
	t.Helper()
	exec(t, c.e.pool, "select setval('pgqueue_test.stopped_at', $1::bigint), setval('pgqueue_test.ahead_by', 0)", at.UnixMicro())
}

// forward advances the clock by the given duration, whether the clock is stopped or running.
func (c clock) forward(t testing.TB, by time.Duration) {
	t.Helper()
	exec(t, c.e.pool, "select setval('pgqueue_test.ahead_by', coalesce(pg_sequence_last_value('pgqueue_test.ahead_by'), 0) + $1::bigint)", by.Microseconds())
}
