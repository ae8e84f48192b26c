package operate_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// When diagnose computes the failure rate, it counts successful tasks that have already been deleted. It limits how many older successes it
// counts, so that thousands of them cannot hide a recent outage.
func TestDiagnose_FailureRateCountsDeletedSuccesses(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	q := NewFairnessEnv(t)
	q.KeepNothing(t, "")
	run := func(n int, outcome string) {
		t.Helper()
		q.Load(t, "-", n, `"max_attempts": 1`)
		Exec(t, q.Pool, "select pgqueue."+outcome+", namespace => $1) from pgqueue.claim($2, max_tasks => $3, namespace => $1)", q.NS, q.Worker.String(), n)
	}
	const succeed, fail = "complete_many(array_agg(id), array_agg(lease_number)", "fail_many(array_agg(id), array_agg(lease_number), array_agg('boom'::text)"
	want := func(words string) {
		t.Helper()
		for range 2 { // check twice, because maintain moves the counts of deleted tasks from pgqueue.count_log to pgqueue.statistic
			var got string
			for _, f := range Problems(t, q.Pool, gen.DiagnoseParams{Namespace: &q.NS}) {
				if f.CheckName == "failures" {
					got = f.Description
				}
			}
			if (got == "") != (words == "") || !strings.Contains(got, words) {
				t.Errorf("diagnose says %q, want %q", got, words)
			}
			Exec(t, q.Pool, "select pgqueue.maintain(namespace => $1)", q.NS)
		}
	}
	run(45, succeed)
	q.Clock.Forward(t, 2*time.Minute)
	run(5, fail)
	want("5 of the last 50 tasks")
	run(1, succeed)
	want("")

	q.Clock.Forward(t, 2*time.Hour)
	run(4000, succeed)
	q.Clock.Forward(t, 2*time.Minute)
	run(250, fail)
	want("250 of the last 2000 tasks")
}

// addTasks enqueues n tasks of a type. Each has the members of the JSON object fields.
func addTasks(t *testing.T, q FairnessEnv, name, queue string, n int, fields string) {
	t.Helper()
	Exec(t, q.Pool, `select count(*) from pgqueue.enqueue_many(namespace => $1, items => (
		select jsonb_agg(jsonb_build_object('task_name', $2::text, 'queue', $3::text) || $4::text::jsonb) from generate_series(1, $5::integer)))`,
		q.NS, name, queue, fields, n)
	q.Clock.Forward(t, time.Millisecond)
}

// failTasks fails the first n tasks of a queue. Those with another attempt wait half an hour for it.
func failTasks(t *testing.T, q FairnessEnv, queue string, n int) {
	t.Helper()
	Exec(t, q.Pool, `select pgqueue.fail_many(array_agg(id), array_agg(lease_number), array_agg('down'::text),
			retry_after => array_agg(interval '30 minutes'), namespace => $1)
		from pgqueue.claim(pgqueue.open_lease('w', namespace => $1), array[$2::text], $3, namespace => $1)`, q.NS, queue, n)
	q.Clock.Forward(t, time.Millisecond)
}

// An outage in front of a backlog is reported beside newer failures, wherever its tasks are stored.
func TestDiagnose_OutageBesideOtherFailures(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const once = `{"max_attempts": 1}`
	for name, c := range map[string]struct {
		fields   string
		others   string        // the fields of the other type's tasks
		age      time.Duration // of the tasks when they fail
		archived bool
		after    string
	}{
		"failed":       {fields: once},
		"archived":     {fields: once, archived: true},
		"retrying":     {fields: "{}", others: "{}"},
		"two days old": {fields: once, age: 48 * time.Hour},
		"expired":      {fields: `{"expires_after": "10 minutes"}`, archived: true},
		"not prunable": {fields: once, archived: true, after: "update pgqueue.task_history set kept_for = id where namespace = $1 and queue = 'mail'"},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "failed" {
				slow.Long(t)
			}
			q := NewFairnessEnv(t)
			addTasks(t, q, "mail", "mail", 1200, c.fields)
			q.Clock.Forward(t, c.age)
			failTasks(t, q, "mail", 60)
			addTasks(t, q, "mail", "urgent", 1, once)
			addTasks(t, q, "sync", "sync", 2100, cmp.Or(c.others, once))
			failTasks(t, q, "urgent", 1)
			for range 3 {
				failTasks(t, q, "sync", 700)
			}
			if c.archived {
				q.ArchiveAll(t)
			}
			if c.after != "" {
				Exec(t, q.Pool, c.after, q.NS)
			}
			WantInOutput(t, Show(Problems(t, q.Pool, gen.DiagnoseParams{Namespace: &q.NS})), "60 of the last 60 tasks of type mail", "of type sync")
			q.UI(t, pgqueueui.Options{}).GetWhenLoaded(t, "/", "60 of the last 60 tasks of type mail")
		})
	}
}

// The successes of a type that surround the failures of another do not lower its failure rate.
func TestDiagnose_OtherFailuresKeepTheRate(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := NewFairnessEnv(t)
	addTasks(t, q, "sync", "sync", 5, "{}")
	failTasks(t, q, "sync", 5)
	addTasks(t, q, "mail", "mail", 500, "{}")
	completeTasks(t, q, "mail", 500)
	addTasks(t, q, "waiting", "other", 2000, "{}")
	addTasks(t, q, "mail", "mail", 10, "{}")
	failTasks(t, q, "mail", 10)
	WantInOutput(t, Show(Problems(t, q.Pool, gen.DiagnoseParams{Namespace: &q.NS})), "10 of the last 10 tasks of type mail")
}

// completeTasks completes the first n tasks of a queue.
func completeTasks(t *testing.T, q FairnessEnv, queue string, n int) {
	t.Helper()
	Exec(t, q.Pool, `select pgqueue.complete_many(array_agg(id), array_agg(lease_number), namespace => $1)
		from pgqueue.claim(pgqueue.open_lease('w', namespace => $1), array[$2::text], $3, namespace => $1)`, q.NS, queue, n)
}

// Nor do the successes that surround its own older failures.
func TestDiagnose_OlderFailuresKeepTheRate(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := NewFairnessEnv(t)
	addTasks(t, q, "mail", "mail", 520, "{}")
	failTasks(t, q, "mail", 20)
	completeTasks(t, q, "mail", 500)
	addTasks(t, q, "waiting", "other", 2000, "{}")
	addTasks(t, q, "mail", "mail", 10, "{}")
	failTasks(t, q, "mail", 10)
	WantInOutput(t, Show(Problems(t, q.Pool, gen.DiagnoseParams{Namespace: &q.NS})), "10 of the last 10 tasks of type mail")
}

// The neighbors of old tasks ran long ago, so the failures are all that this part of the sample has.
func TestDiagnose_FewRetriesOfOldTasks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := NewFairnessEnv(t)
	addTasks(t, q, "hook", "old", 5, "{}")
	q.Clock.Forward(t, 48*time.Hour)
	failTasks(t, q, "old", 5)
	addTasks(t, q, "waiting", "other", 1000, "{}")
	addTasks(t, q, "hook", "new", 100, "{}")
	completeTasks(t, q, "new", 100)
	q.ArchiveAll(t)
	addTasks(t, q, "waiting", "other", 2000, "{}")
	if found := Show(Problems(t, q.Pool, gen.DiagnoseParams{Namespace: &q.NS})); strings.Contains(found, "type hook") {
		t.Errorf("5 failures beside 100 successes are reported: %s", found)
	}
}

// The sample does not grow with the number of types that fail.
func TestDiagnose_FailingTypesShareTheSample(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "it counts the entries that the coordinator reads")
	q := NewFairnessEnv(t, pgtest.Alone())
	q.Load(t, "abcdefghijklmnopqrst", 5)
	failTasks(t, q, "default", 100)
	addTasks(t, q, "waiting", "other", 2100, "{}")
	addTasks(t, q, "stray", "stray", 1, "{}")
	failTasks(t, q, "stray", 1)
	conn := q.Session(t, ReadCommitted)
	var found []gen.Finding
	read := EntriesRead(t, conn, "task_pkey", func() { found = Problems(t, conn, gen.DiagnoseParams{Namespace: &q.NS}) })
	if types := strings.Count(Show(found), "5 of the last 5 tasks"); types != 20 || read > 9000 {
		t.Errorf("diagnose reports %d of 20 types, and reads %d entries", types, read)
	}
}

// However many types have stray failures, and so share the sample, the outage of a type with a small share of the traffic is reported.
func TestDiagnose_OutageBesideManyStrayFailures(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, c := range map[string]struct {
		successes, failures, attempts, strayTypes int
		want                                      string
	}{
		"failed":             {300, 100, 1, 100, "100 of the last 400 tasks of type mail failed, 100 of them permanently"},
		"retrying":           {300, 100, 2, 100, "100 of the last 400 tasks of type mail failed, 0 of them permanently"},
		"after a busy start": {3000, 200, 1, 10, "19 of the last 19 tasks of type mail failed"},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "failed" {
				slow.Long(t)
			}
			q := NewFairnessEnv(t)
			addTasks(t, q, "mail", "mail", c.successes, "{}")
			completeTasks(t, q, "mail", c.successes)
			for range c.failures {
				addTasks(t, q, "mail", "mail", 1, fmt.Sprintf(`{"max_attempts": %d}`, c.attempts))
				addTasks(t, q, "waiting", "other", 19, "{}")
			}
			failTasks(t, q, "mail", c.failures)
			addTasks(t, q, "waiting", "other", 2000, "{}")
			for i := range c.strayTypes {
				addTasks(t, q, fmt.Sprint("stray", i), "stray", 5, `{"max_attempts": 1}`)
			}
			failTasks(t, q, "stray", 5*c.strayTypes)
			for range 2 {
				WantInOutput(t, Show(Problems(t, q.Pool, gen.DiagnoseParams{Namespace: &q.NS})), c.want)
				q.ArchiveAll(t)
			}
		})
	}
}

// Diagnose reads only some of the successes that await archiving, so it must not compare them with all failures.
func TestDiagnose_MildFailuresWhileArchivingIsBehind(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := NewFairnessEnv(t)
	// Of 450 mails, 5 fail. Only the last 10 successes are among the 10,000 latest, and the sample has few of the others.
	addTasks(t, q, "mail", "mail", 435, "{}")
	completeTasks(t, q, "mail", 435)
	for range 2 {
		addTasks(t, q, "other", "other", 5000, "{}")
		completeTasks(t, q, "other", 5000)
	}
	for range 5 {
		addTasks(t, q, "mail", "mail", 3, `{"max_attempts": 2}`)
		failTasks(t, q, "mail", 1)
		completeTasks(t, q, "mail", 2)
		addTasks(t, q, "waiting", "waiting", 1100, "{}")
	}
	if got := Show(Problems(t, q.Pool, gen.DiagnoseParams{Namespace: &q.NS})); strings.Contains(got, "of type mail failed") {
		t.Errorf("diagnose reports %s", got)
	}
}
