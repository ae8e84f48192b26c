package enqueue_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

const backoffWarning = "backoff is above max_backoff"

func TestD21_DeclarationWarnsOfBackoff(t *testing.T) {
	t.Parallel()
	declare := declarer(t)
	for _, step := range []struct {
		arguments       string
		warns, omission bool
	}{
		{"backoff => '1 hour'", false, false},
		{"backoff => '61 minutes'", true, false},
		{"backoff => '61 minutes'", true, false}, // a type that an earlier release has declared is unchanged too
		{"max_backoff => '1 day', known_settings => '{}'", false, false},
		{"max_backoff => '1 minute', timeout => '1 minute', known_settings => '{}'", true, false},
		{"backoff => '1 day'", true, true},
		{"max_backoff => '1 second'", false, false},
	} {
		got := declare("declare_task", "'t', "+step.arguments)
		if strings.Contains(got, backoffWarning) != step.warns || omitted.MatchString(got) != step.omission {
			t.Errorf("%+v: the warning is %q", step, got)
		}
	}
}

func TestD21_EnqueueWarnsOfBackoff(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	var notices string
	conn := e.Session(t, ReadCommitted, func(c *pgxpool.Config) {
		c.ConnConfig.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { notices += n.SeverityUnlocalized + ": " + n.Message }
	})
	Exec(t, conn, `select pgqueue.declare_task('patient', backoff => '2 hours', max_backoff => '1 day', namespace => $1),
		pgqueue.declare_task('capped', backoff => '2 hours', namespace => $1)`, e.NS)
	const long = `{"task_name": "t", "backoff": "6 hours"}`
	for _, step := range []struct {
		call, want string // want: each receipt's disposition or error, with a ! for a warning
	}{
		{"enqueue('t', backoff => '1 hour'", "CREATED"},
		{"enqueue('t', backoff => '6 hours', max_backoff => '6 hours'", "CREATED"},
		{"enqueue('t', max_backoff => '1 second'", "CREATED"},
		{"enqueue('t', backoff => '5 seconds', max_backoff => '1 second'", "CREATED!"},
		{"enqueue('t', backoff => '6 hours', active_key => 'k'", "CREATED!"},
		{"enqueue('t', backoff => '6 hours', active_key => 'k'", "REUSED!"},
		{"enqueue('t', active_key => 'k'", "REUSED"},
		{"enqueue('t', backoff => '6 hours', active_key => 'k', on_duplicate => 'LATEST'", "REPLACED!"},
		{"enqueue('t', backoff => '6 hours', window_key => 'w', window_length => '1 day', wait => false", "CREATED!"},
		{"enqueue_unique('t', backoff => '6 hours', sequence_key => 's'", "CREATED!"},
		{"open_group('" + long + "'", "CREATED!"},
		{"enqueue('patient', backoff => '6 hours'", "CREATED"},
		{"enqueue('patient', backoff => '2 days'", "CREATED!"},
		{"enqueue('patient', max_backoff => '1 hour'", "CREATED"}, // it asks for the shorter delay
		{"enqueue('capped', timeout => '1 minute'", "CREATED"},    // its declaration has warned
		{"try_enqueue('t', backoff => '6 hours', priority => 1000", "22023"},
		{"try_enqueue('t', backoff => '6 hours', window_key => 'no length'", "PQ007"},
		{"try_enqueue('t', backoff => '6 hours', timeout => '-1 second'", "22023"},
		{"try_enqueue('t', backoff => '6 hours', window_key_only => true", "PQ007"},
		{`enqueue_many('[` + long + `, {"task_name": "t"}, ` + long + `]'`, "CREATED! CREATED CREATED!"},
		{`enqueue_many('[{"task_name": ""}, ` + long + `]', continue_on_conflict => true`, "22023 CREATED!"},
	} {
		notices = ""
		got := Value[string](t, conn, `select string_agg(concat(coalesce(error_code, disposition::text),
			case when strpos(error_detail ->> 'warning', $2) > 0 then '!' end), ' ' order by ordinal)
			from pgqueue.`+step.call+", namespace => $1)", e.NS, backoffWarning)
		if want := min(strings.Count(step.want, "!"), 1); got != step.want || strings.Count(notices, backoffWarning) != want {
			t.Errorf("%s) returns %s and warns %q, want %s", step.call, got, notices, step.want)
		}
		if strings.Contains(notices, "WARNING") {
			t.Errorf("%s) writes to the server's log: %q", step.call, notices)
		}
	}
	notices = ""
	Exec(t, conn, "select pgqueue.declare_schedule('s', $2, '@daily', namespace => $1)", e.NS, long)
	if !strings.HasPrefix(notices, "WARNING") || !strings.Contains(notices, backoffWarning) {
		t.Errorf("declare_schedule warns %q", notices)
	}
}

// Released programs rely on the shortened delay.
func TestD21_WarningKeepsTheDelay(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	Exec(t, e.Pool, "select pgqueue.enqueue('t', backoff => '1 day', namespace => $1)", e.NS)
	minutes := Value[float64](t, e.Pool, `select extract(epoch from f.run_after - c.claimed_at)::float8 / 60
		from pgqueue.claim(pgqueue.open_lease('w', namespace => $1), namespace => $1) c,
			pgqueue.fail(c.id, c.lease_number, 'declined', namespace => $1) f`, e.NS)
	if minutes < 54 || minutes > 67 {
		t.Errorf("the first retry is due after %.0f minutes, want an hour with jitter", minutes)
	}
}
