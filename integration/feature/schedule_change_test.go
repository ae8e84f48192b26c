package feature_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// A schedule is declared at noon, and changed while nothing runs it. Up to each change, its ticks are those of the times that it had.
func TestT6_NewTimesKeepDueRuns(t *testing.T) {
	t.Parallel()
	type change struct {
		minute int
		times  string
	}
	const hourly, catchUp = `"cron": "0 * * * *"`, `, "catch_up": "1 day"`
	cases := map[string]struct {
		changes []change
		want    []int // minutes after noon
	}{
		"another spelling":     {[]change{{0, hourly}, {62, `"cron": "@hourly"`}}, []int{60, 120}},
		"another zone":         {[]change{{0, hourly}, {62, hourly + `, "zone": "Asia/Kolkata"`}}, []int{60, 90}},
		"nothing due":          {[]change{{0, hourly}, {50, `"cron": "20 * * * *"`}}, []int{80}},
		"no earlier new tick":  {[]change{{0, hourly}, {100, `"cron": "*/15 * * * *"`}}, []int{60, 105}},
		"the latest missed":    {[]change{{0, hourly}, {190, `"cron": "30 * * * *"`}}, []int{180, 210}},
		"a new interval":       {[]change{{0, `"every": "1 hour"`}, {85, `"every": "10 minutes"`}}, []int{60, 90}},
		"all missed":           {[]change{{0, hourly + catchUp}, {190, `"cron": "30 * * * *"` + catchUp}}, []int{60, 120, 180, 210}},
		"all missed intervals": {[]change{{0, `"every": "1 hour"` + catchUp}, {130, `"every": "25 minutes"` + catchUp}}, []int{60, 120, 145}},
		"several changes": {
			[]change{{0, hourly + catchUp}, {130, `"cron": "30 * * * *"` + catchUp}, {140, `"cron": "30 * * * *"` + catchUp}, {215, `"cron": "45 * * * *"` + catchUp}},
			[]int{60, 120, 150, 210, 225},
		},
	}
	at := func(minute int) time.Time { return Noon.Add(time.Duration(minute) * time.Minute) }
	shared, clock := NewClockEnv(t)
	for name, c := range cases {
		for _, numbered := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", numbered: ", numbered), func(t *testing.T) {
				e := shared.NewNamespace()
				for i, change := range c.changes {
					clock.Stop(t, at(change.minute))
					p := gen.DeclareSchedulesParams{
						Owner: "app", Schedules: json.RawMessage(`[{"name": "s", "task": {"task_name": "work"}, ` + change.times + `}]`), Namespace: &e.NS,
					}
					if numbered {
						p.Release = new(int64(i + 1))
					}
					NoError(t, gen.DeclareSchedules(t.Context(), e.Pool, p))
				}
				var want []time.Time
				for _, minute := range c.want {
					want = append(want, at(minute))
					e.RunSchedules(t, e.Pool)
				}
				clock.Stop(t, want[len(want)-1])
				e.RunSchedules(t, e.Pool)
				e.RunSchedules(t, e.Pool)
				wantTimes(t, slices.SortedFunc(slices.Values(scheduledFor(t, e, "work")), time.Time.Compare), want...)
			})
		}
	}
}

// An update of the server's time zone data can remove a name. Declaring another zone must end the schedule's errors.
func TestT6_ChangeOfALostZone(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	clock.Stop(t, Noon)
	hourly := gen.DeclareScheduleParams{Name: "s", Cron: new("0 * * * *"), Zone: new("Europe/Berlin")}
	due := e.Schedule(t, hourly)
	Exec(t, e.Pool, "update pgqueue.schedule set zone = 'Europe/Atlantis' where namespace = $1::text", e.NS)
	clock.Forward(t, 70*time.Minute)
	e.RunSchedules(t, e.Pool)
	wantTimes(t, scheduledFor(t, e, "work"))
	e.Schedule(t, hourly)
	e.RunSchedules(t, e.Pool)
	wantTimes(t, scheduledFor(t, e, "work"), due)
}
