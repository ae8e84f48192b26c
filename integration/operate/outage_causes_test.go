package operate_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// failWith creates one task for each of texts, with max_attempts set to attempts, and fails its first attempt with that text as the error.
// If attempts is greater than 1, the tasks are due for a retry in an hour.
func failWith(t *testing.T, e *Env, attempts int, texts ...string) []uuid.UUID {
	t.Helper()
	items := make([]map[string]any, len(texts))
	for i, text := range texts {
		items[i] = map[string]any{"task_name": "call", "queue": "calls", "payload": text, "max_attempts": attempts}
	}
	ids := e.Items(t, items)
	failCalls(t, e)
	return ids
}

// failCalls fails an attempt of each due task in the queue "calls", with its payload as the error.
func failCalls(t *testing.T, e *Env) {
	t.Helper()
	Exec(t, e.Pool, `select pgqueue.fail_many(array_agg(id), array_agg(lease_number), array_agg(payload #>> '{}'),
			retry_after => array_agg(interval '1 hour'), namespace => $1)
		from pgqueue.claim(pgqueue.open_lease('w', namespace => $1), '{calls}', 1000, namespace => $1)`, e.NS)
}

func TestCauses_Patterns(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	// Each inner slice lists error messages that must be grouped under the same cause. Different slices must get different causes.
	causes := [][]string{
		{"HTTP 429"}, {"HTTP 503", " HTTP\n503 ", "\x1b[31mHTTP 503\x1b[0m"},
		{"HTTP/1.1 502"}, {"HTTP/1.1 504"},
		{"Request failed with status code 429"}, {"Request failed with status code 503"},
		{`{"statusCode":429,"id":17}`, `{"statusCode":429,"id":503}`}, {`{"statusCode":503,"id":17}`},
		{"upstream returned 429"}, {"upstream returned 503"},
		{"upstream returned 429 for order 7"}, {"upstream returned 503 for order 7", "upstream returned 503 for order 429"},
		{"POST /charges/17: 429"}, {"POST /charges/17: 503", "POST /charges/429: 503"},
		{"401 Client Error: for url https://a.test/x?q=ann", "401 Client Error: for url https://a.test/x?q=bob&p=2"}, {"403 Client Error: for url https://a.test/x?q=ann"},
		{"exit status 1"}, {"exit status 137"},
		{"failed (SQLSTATE 40P01)"}, {"failed (SQLSTATE 23505)"},
		{"order 404 not found", "order 503 not found", "order 7 not found", "order 1,234 not found"},
		{"got 500 rows", "got 404 rows", "got 3 rows"},
		{"barcode 123 is unknown", "barcode 456 is unknown"},
		{"timeout after 500ms", "timeout after 1.5s", "timeout after 2m3s"},
		{"card declined for cus_9fKq2LmXw0Ab3Z", "card declined for cus_NffrFeUfNVxHib", "card declined for cus_17aaaaaaaaaaaa"},
		{"card_declined"}, {"card_unsupported"},
		{"SSLCertVerificationError"}, {"ConnectionRefusedError"}, {"NoSuchKeyException"},
		{"no 0197e2c4-5f1a-7b3c-8d2e-9f0a1b2c3d4e", "no 0197E2C4-ABCD-7B3C-BEEF-9F0A1B2C3D4E", "no 01ARZ3NDEKTSV4RRFFQ69G5FAV", "no V1StGXR8_Z5jdHi6B-myT", "no deadbeef"},
		{"bounce from ann@a.test", "bounce from bob.b+x@mail.b.test"},
		{"expired 2030-01-31T09:00:00Z", "expired 2031-12-01 10:11:12.503+01"},
		{"dial tcp 10.0.0.1:25: connect: connection refused", "dial tcp 10.0.3.44:25: connect: connection refused"},
		{"dial tcp 10.0.0.1:5432: connect: connection refused"},
		{"1 " + strings.Repeat("long ", 500), "123456 " + strings.Repeat("long ", 500)},
		{"注文17がありません", "注文4711がありません"},
		{"", " "},
	}
	const alphabet = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	random := slow.Rand(t, 2)
	customers := slices.Repeat([]string{"no such customer: cus_"}, 545)
	for i := range 14 * len(customers) {
		customers[i/14] += string(alphabet[random.IntN(len(alphabet))])
	}
	seen := map[string]string{}
	for _, texts := range append(causes, customers) {
		patterns := Value[[]string](t, e.Pool, "select array_agg(distinct pgqueue._error_pattern(e)) from unnest($1::text[]) e", texts)
		if len(patterns) != 1 {
			t.Errorf("errors like %q are split into %q", texts[0], patterns)
		}
		if other, found := seen[patterns[0]]; found {
			t.Errorf("%q and %q are merged into %q", other, texts[0], patterns[0])
		}
		seen[patterns[0]] = texts[0]
	}
}

func TestCauses_List(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	c := e.Client(t)
	failed := failWith(t, e, 1, "HTTP 503 for order 1", "HTTP 401", "HTTP 401")
	e.ToHistory(t)
	failed = append(failed, failWith(t, e, 1, "HTTP 503 for order 2")...)
	since := Value[time.Time](t, e.Pool, "select clock_timestamp()")
	retrying := failWith(t, e, 5, "HTTP 503 for order 3", "HTTP 429 for order 4")
	for options, want := range map[pgqueue.CausesOptions]string{
		{}:                    "3 false; HTTP 503 for order 3: 1+2; HTTP 401: 0+2; HTTP 429 for order 4: 1+0",
		{MaxTasks: 4}:         "3 false; HTTP 503 for order 3: 1+2; HTTP 401: 0+2; HTTP 429 for order 4: 1+0",
		{Limit: 1, Offset: 1}: "3 false; HTTP 401: 0+2",
		{Since: since}:        "2 false; HTTP 429 for order 4: 1+0; HTTP 503 for order 3: 1+0",
		{MaxTasks: 1}:         "2 true; HTTP 429 for order 4: 1+0; HTTP 503 for order 2: 0+1",
		{Queue: "other"}:      "0 false",
		{TaskName: "other"}:   "0 false",
	} {
		page, err := c.Causes(t.Context(), options)
		got := []string{fmt.Sprint(page.Total, page.Truncated)}
		for _, cause := range page.Causes {
			got = append(got, fmt.Sprintf("%s: %d+%d", cause.Example, cause.Retrying, cause.Failed))
		}
		if err != nil || strings.Join(got, "; ") != want {
			t.Errorf("%+v: %q, %v; want %s", options, got, err, want)
		}
	}
	if page, err := c.Causes(t.Context(), pgqueue.CausesOptions{MaxTasks: 3}); err != nil || !page.Truncated {
		t.Errorf("reading 3 of 4 failed tasks gives %+v, %v", page, err)
	}
	top := Value[string](t, e.Pool, "select cause from pgqueue.list_causes(max_causes => 1, namespace => $1)", e.NS)
	WantMatches(t, c, pgqueue.TaskFilter{Cause: top}, failed[0], failed[3], retrying[0])
	for _, options := range []pgqueue.CausesOptions{{Limit: -1}, {Offset: -1}, {MaxTasks: 1_000_001}} {
		if _, err := c.Causes(t.Context(), options); !errors.Is(err, pgqueue.ErrInvalidArgument) {
			t.Errorf("%+v: %v", options, err)
		}
	}
}
