package integration_test

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// schedule declares a schedule and returns its next run time.
func (e *env) schedule(t testing.TB, p gen.DeclareScheduleParams) time.Time {
	t.Helper()
	p.Namespace = &e.ns
	if p.Task == nil {
		p.Task = json.RawMessage(`{"task_name": "work"}`)
	}
	next, err := gen.DeclareSchedule(t.Context(), e.pool, p)
	if err != nil {
		t.Fatalf("declare_schedule: %v", err)
	}
	return next
}

func (e *env) runSchedules(t testing.TB, db gen.DB) time.Duration {
	t.Helper()
	next, err := gen.RunSchedules(t.Context(), db, gen.RunSchedulesParams{Namespace: &e.ns})
	if err != nil {
		t.Fatalf("run_schedules: %v", err)
	}
	return next
}

func (e *env) scheduleState(t testing.TB, name string) gen.ScheduleState {
	t.Helper()
	all, err := gen.ListSchedules(t.Context(), e.pool, gen.ListSchedulesParams{Namespace: &e.ns})
	if err != nil {
		t.Fatalf("list_schedules: %v", err)
	}
	i := slices.IndexFunc(all, func(s gen.ScheduleState) bool { return s.Name == name })
	if i < 0 {
		t.Fatalf("there is no schedule %s", name)
	}
	return all[i]
}

// scheduledFor returns the scheduled times of a type's tasks, in the order they were enqueued.
func (e *env) scheduledFor(t testing.TB, taskName string) []time.Time {
	t.Helper()
	rows, _ := e.pool.Query(t.Context(), "select scheduled_at from pgqueue.task where namespace = $1 and name = $2 order by id", e.ns, taskName)
	times, err := pgx.CollectRows(rows, pgx.RowTo[time.Time])
	if err != nil {
		t.Fatal(err)
	}
	return times
}

func wantTimes(t testing.TB, got []time.Time, want ...time.Time) {
	t.Helper()
	if !slices.EqualFunc(got, want, time.Time.Equal) {
		t.Errorf("tasks for %s, want %s", show(got), show(want))
	}
}

// T1, T6, O2, O8: declaring a schedule again changes nothing, and changing only its task keeps the next run time. Changing its interval or
// cron expression computes the next run time from the current time.
func TestT1_Redeclare(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	hourly := gen.DeclareScheduleParams{Name: "s", Every: ptr(time.Hour)}
	next := e.schedule(t, hourly)
	if !next.Equal(noon.Add(time.Hour)) {
		t.Errorf("the first time is %s", next)
	}
	clock.forward(t, 59*time.Minute)
	before := e.scheduleState(t, "s")
	if again := e.schedule(t, hourly); !again.Equal(next) || show(e.scheduleState(t, "s")) != show(before) {
		t.Errorf("%s, before %s", show(e.scheduleState(t, "s")), show(before))
	}
	hourly.Task = json.RawMessage(`{"task_name": "other"}`)
	if again := e.schedule(t, hourly); !again.Equal(next) {
		t.Errorf("with another task the next time is %s, want %s", again, next)
	}
	clock.forward(t, 2*time.Minute) // a run is now due, but has not been enqueued
	next = e.schedule(t, gen.DeclareScheduleParams{Name: "s", Cron: ptr("0 * * * *"), Task: hourly.Task})
	if !next.Equal(noon.Add(2 * time.Hour)) {
		t.Errorf("with other times the next one is %s", next)
	}
	e.runSchedules(t, e.pool)
	wantTimes(t, e.scheduledFor(t, "other"))
	clock.forward(t, time.Hour)
	e.runSchedules(t, e.pool)
	wantTimes(t, e.scheduledFor(t, "other"), next)
}

// T2, T3, O1, O5: sessions that call run_schedules concurrently process different schedules, and each scheduled run creates one task. If a
// session disconnects before it commits, another session enqueues its runs.
func TestT2_ManySessions(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	for _, name := range []string{"a", "b"} {
		e.schedule(t, gen.DeclareScheduleParams{Name: name, Cron: ptr("* * * * *")})
	}
	clock.forward(t, time.Minute)
	first, second := e.session(t, readCommitted), e.session(t, readCommitted, pgtest.RuntimeParam("lock_timeout", "5s"))
	exec(t, first, "begin")
	exec(t, first, "select pgqueue.run_schedules(1, $1::text)", e.ns)
	exec(t, second, "begin")
	e.runSchedules(t, second)
	e.runSchedules(t, second)
	exec(t, second, "commit")
	wantTimes(t, e.scheduledFor(t, "work"), noon.Add(time.Minute))
	exec(t, first, "rollback") // as if its connection was lost
	e.runSchedules(t, second)
	e.runSchedules(t, second)
	wantTimes(t, e.scheduledFor(t, "work"), noon.Add(time.Minute), noon.Add(time.Minute))
}

// T4: a scheduled run is skipped if its task has an active key that a pending task holds. Without a key, every run creates a task.
func TestT4_Keys(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	e.schedule(t, gen.DeclareScheduleParams{Name: "side by side", Every: ptr(time.Minute), Task: json.RawMessage(`{"task_name": "free"}`)})
	e.schedule(t, gen.DeclareScheduleParams{Name: "one", Every: ptr(time.Minute), Task: json.RawMessage(`{"task_name": "keyed", "active_key": "k"}`)})
	for range 2 {
		clock.forward(t, time.Minute)
		e.runSchedules(t, e.pool)
	}
	wantTimes(t, e.scheduledFor(t, "free"), noon.Add(time.Minute), noon.Add(2*time.Minute))
	wantTimes(t, e.scheduledFor(t, "keyed"), noon.Add(time.Minute))
	holder := value[uuid.UUID](t, e.pool, "select id from pgqueue.task where namespace = $1 and name = 'keyed'", e.ns)
	if s := e.scheduleState(t, "one"); s.LastDisposition != gen.DispositionReused || s.LastTaskID == nil || *s.LastTaskID != holder || !s.NextAt.Equal(noon.Add(3*time.Minute)) {
		t.Errorf("%s", show(s))
	}
}

// T5, O3, O13: after a period in which no worker ran schedules, only the latest missed run is enqueued. With catch_up, every missed run
// that is no older than the catch_up interval is enqueued.
func TestT5_CatchUp(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	e.schedule(t, gen.DeclareScheduleParams{Name: "latest", Every: ptr(5 * time.Second), Task: json.RawMessage(`{"task_name": "latest"}`)})
	e.schedule(t, gen.DeclareScheduleParams{Name: "daily", Cron: ptr("0 3 * * *"), Task: json.RawMessage(`{"task_name": "daily"}`)})
	e.schedule(t, gen.DeclareScheduleParams{Name: "all", Cron: ptr("0 * * * *"), CatchUp: ptr(3 * time.Hour), Task: json.RawMessage(`{"task_name": "all"}`)})
	e.schedule(t, gen.DeclareScheduleParams{Name: "none", Cron: ptr("0 * * * *"), CatchUp: ptr(time.Duration(0)), Task: json.RawMessage(`{"task_name": "none"}`)})
	const away = 14*24*time.Hour + 90*time.Minute + 2*time.Second
	clock.forward(t, away)
	for range 10 {
		if _, err := gen.RunSchedules(t.Context(), e.pool, gen.RunSchedulesParams{MaxTicks: ptr(1), Namespace: &e.ns}); err != nil {
			t.Fatal(err)
		}
		clock.forward(t, time.Millisecond) // scheduledFor sorts by ID, and the timestamp in an ID has millisecond precision
	}
	back := noon.Add(away)
	wantTimes(t, e.scheduledFor(t, "latest"), back.Add(-2*time.Second))
	wantTimes(t, e.scheduledFor(t, "daily"), noon.Add(14*24*time.Hour-9*time.Hour))
	last := noon.Add(14*24*time.Hour + time.Hour)
	wantTimes(t, e.scheduledFor(t, "all"), last.Add(-2*time.Hour), last.Add(-time.Hour), last)
	wantTimes(t, e.scheduledFor(t, "none"))
	clock.forward(t, 30*time.Minute)
	e.runSchedules(t, e.pool)
	wantTimes(t, e.scheduledFor(t, "none"), last.Add(time.Hour))
	wantTimes(t, e.scheduledFor(t, "all")[3:], last.Add(time.Hour))
}

// T6: runs that are missed during a pause are not caught up. Declaring the schedule again does not resume it.
func TestT6_Pause(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	e.schedule(t, gen.DeclareScheduleParams{Name: "s", Every: ptr(time.Hour)})
	p := gen.PauseScheduleParams{Name: "s", Namespace: &e.ns}
	if err := gen.PauseSchedule(t.Context(), e.pool, p); err != nil {
		t.Fatal(err)
	}
	e.schedule(t, gen.DeclareScheduleParams{Name: "s", Every: ptr(time.Hour), Task: json.RawMessage(`{"task_name": "work", "priority": 1}`)})
	clock.forward(t, 90*time.Minute)
	e.runSchedules(t, e.pool)
	if s := e.scheduleState(t, "s"); !s.Paused {
		t.Errorf("%s", show(s))
	}
	next, err := gen.ResumeSchedule(t.Context(), e.pool, gen.ResumeScheduleParams{Name: "s", Namespace: &e.ns})
	if err != nil || !next.Equal(noon.Add(2*time.Hour)) {
		t.Errorf("%v, %v", next, err)
	}
	e.runSchedules(t, e.pool)
	wantTimes(t, e.scheduledFor(t, "work"))
	receipt, err := gen.RunScheduleNow(t.Context(), e.pool, gen.RunScheduleNowParams{Name: "s", Namespace: &e.ns})
	if err != nil || receipt.Disposition != gen.DispositionCreated || !e.scheduleState(t, "s").NextAt.Equal(noon.Add(2*time.Hour)) {
		t.Errorf("%s, %v", show(receipt), err)
	}
}

// T7, O7: if a schedule's enqueue fails, the schedule records the error and later retries the same run. Other schedules are not affected.
func TestT7_Errors(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	e.schedule(t, gen.DeclareScheduleParams{Name: "bad", Every: ptr(time.Minute), Task: json.RawMessage(`{"task_name": "typed"}`)})
	e.schedule(t, gen.DeclareScheduleParams{Name: "good", Every: ptr(time.Minute)})
	exec(t, e.pool, "select pgqueue.declare_task('typed', active_key_selector => '$.id', namespace => $1::text)", e.ns)
	clock.forward(t, 61*time.Second)
	e.runSchedules(t, e.pool)
	wantTimes(t, e.scheduledFor(t, "work"), noon.Add(time.Minute))
	if s := e.scheduleState(t, "bad"); s.Error == nil || s.Errors != 1 || !s.NextAt.Equal(noon.Add(time.Minute)) {
		t.Errorf("%s", show(s))
	}
	exec(t, e.pool, "select pgqueue.declare_task('typed', namespace => $1::text)", e.ns)
	clock.forward(t, 2*time.Second)
	e.runSchedules(t, e.pool)
	wantTimes(t, e.scheduledFor(t, "typed"), noon.Add(time.Minute))
	if s := e.scheduleState(t, "bad"); s.Error != nil || s.Errors != 0 {
		t.Errorf("%s", show(s))
	}
}

// T7: if an open transaction holds the active key of a schedule's task, that schedule's run is delayed, but other schedules still run.
func TestT7_BusyKey(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	e.schedule(t, gen.DeclareScheduleParams{Name: "busy", Every: ptr(time.Minute), Task: json.RawMessage(`{"task_name": "send", "active_key": "k"}`)})
	e.schedule(t, gen.DeclareScheduleParams{Name: "good", Every: ptr(time.Minute)})
	clock.forward(t, time.Minute)
	holder := e.session(t, readCommitted)
	exec(t, holder, "begin")
	wantCreated(t, enqueue(t, holder, e.active("k")))
	e.runSchedules(t, e.pool)
	wantTimes(t, e.scheduledFor(t, "work"), noon.Add(time.Minute))
	exec(t, holder, "rollback")
	clock.forward(t, time.Second)
	e.runSchedules(t, e.pool)
	wantTimes(t, e.scheduledFor(t, "send"), noon.Add(time.Minute))
}

// T11, O15, O16: an application declares all its schedules in one call, possibly from many processes concurrently. The call removes that
// owner's schedules that are missing from the list, and leaves all other schedules unchanged.
func TestT11_Owner(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	e.schedule(t, gen.DeclareScheduleParams{Name: "by hand", Cron: ptr("@daily")})
	declare := func(db gen.DB, owner, schedules string) error {
		return gen.DeclareSchedules(t.Context(), db, gen.DeclareSchedulesParams{Owner: owner, Schedules: json.RawMessage(schedules), Namespace: &e.ns})
	}
	const a, b = `{"name": "a", "task": {"task_name": "a"}, "cron": "@daily", "zone": "Europe/Berlin"}`, `{"name": "b", "task": {"task_name": "b"}, "every": "1 hour"}`
	started := make(chan error)
	for range 8 {
		conn := e.session(t, readCommitted)
		go func() { started <- declare(conn, "billing", "["+b+", "+a+"]") }()
	}
	for range 8 {
		if err := <-started; err != nil {
			t.Fatal(err)
		}
	}
	names := func() string {
		return value[string](t, e.pool, "select string_agg(name || ' of ' || coalesce(owner, 'nobody'), ', ' order by name) from pgqueue.list_schedules($1)", e.ns)
	}
	if got := names(); got != "a of billing, b of billing, by hand of nobody" {
		t.Errorf("%s", got)
	}
	if err := declare(e.pool, "billing", "["+b+"]"); err != nil {
		t.Fatal(err)
	}
	if got := names(); got != "b of billing, by hand of nobody" {
		t.Errorf("%s", got)
	}
	wantError(t, declare(e.pool, "shipping", "["+a+", "+b+"]"), "PQ009")
	if got := names(); got != "b of billing, by hand of nobody" {
		t.Errorf("a refused set has changed them to %s", got)
	}
}

// T12, O6: setting the clock back does not create a second task for the same run time.
func TestT12_ClockGoesBack(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	e.schedule(t, gen.DeclareScheduleParams{Name: "s", Cron: ptr("* * * * *")})
	clock.stop(t, noon.Add(time.Minute))
	e.runSchedules(t, e.pool)
	exec(t, e.pool, "delete from pgqueue.task where namespace = $1::text", e.ns)
	clock.stop(t, noon)
	e.runSchedules(t, e.pool)
	clock.stop(t, noon.Add(61*time.Second))
	e.runSchedules(t, e.pool)
	wantTimes(t, e.scheduledFor(t, "work"))
}

// T1, T8: an unsupported schedule is rejected when it is declared.
func TestT1_InvalidSchedulesAreRejected(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	for call, code := range map[string]string{
		`'s', '{"task_name": "a"}'`:                                      "22023",
		`'s', '{"task_name": "a"}', '@daily', '1 hour'`:                  "22023",
		`'', '{"task_name": "a"}', '@daily'`:                             "22023",
		`'s', '{"task_name": "a"}', 'daily'`:                             "22023",
		`'s', '{"task_name": "a"}', '@daily', zone => 'CET'`:             "22023",
		`'s', '{"task_name": "a"}', every => '1 month'`:                  "22023",
		`'s', '{"task_name": "a"}', every => '0.5 seconds'`:              "22023",
		`'s', '{"task_name": "a"}', '@daily', catch_up => '-1 hour'`:     "22023",
		`'s', '{"task_name": ""}', '@daily'`:                             "22023",
		`'s', '{"task_name": "a", "prio": 1}', '@daily'`:                 "22023",
		`'s', '{"task_name": "a", "delay": "soon"}', '@daily'`:           "22023",
		`'s', '{"task_name": "a", "run_after": "2026-01-01"}', '@daily'`: "22023",
		`'s', '["a"]', '@daily'`:                                         "22023",
		`'s', null, '@daily'`:                                            "22023",
	} {
		_, err := e.pool.Exec(t.Context(), "select pgqueue.declare_schedule("+call+")")
		wantError(t, err, code)
	}
	if n := value[int](t, e.pool, "select count(*) from pgqueue.schedule"); n != 0 {
		t.Errorf("%d schedules are there", n)
	}
}

// T3: run_schedules returns how long to wait before the next call, which is the time until the next scheduled run, but at most one second.
func TestT3_PauseEndsAtTheNextTick(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	tick := value[time.Time](t, e.pool, `select pgqueue.declare_schedule('s', '{"task_name": "t"}', every => '1 hour', namespace => $1)`, e.ns)
	for before, want := range map[time.Duration]time.Duration{time.Minute: time.Second, 300 * time.Millisecond: 300 * time.Millisecond} {
		clock.stop(t, tick.Add(-before))
		if got := e.runSchedules(t, e.pool); got != want {
			t.Errorf("%s before the tick, the pause is %s, want %s", before, got, want)
		}
	}
}
