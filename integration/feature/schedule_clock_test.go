package feature_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// clockChange is a moment at which a zone's UTC offset changes.
type clockChange struct {
	zone          *time.Location
	at            time.Time
	before, after time.Duration // the offsets
}

// wallClock returns what the zone's clocks show at a time. The result is in UTC, so that arithmetic on it skips and repeats nothing.
func (c clockChange) wallClock(at time.Time) time.Time { return at.UTC().Add(offset(at.In(c.zone))) }

func offset(at time.Time) time.Duration {
	_, seconds := at.Zone()
	return time.Duration(seconds) * time.Second
}

// clockRules returns the changes of the server's zones from 1980 through 2036, grouped by rule. Two changes follow the same rule if they
// move the clocks by the same amount from the same time of day. Since 2024, their offsets must be equal too.
func clockRules(t *testing.T, e *Env) (rules [][]clockChange) {
	t.Helper()
	index := map[string]int{}
	for _, name := range Value[[]string](t, e.Pool, `select array_agg(name order by name collate "C") from pg_timezone_names
		where name ~ '^[A-Z][A-Za-z]+(/[A-Za-z_-]+)+$'`) {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Logf("only the server knows %s: %v", name, err)
			continue
		}
		for _, at := time.Date(1980, 1, 1, 0, 0, 0, 0, zone).ZoneBounds(); !at.IsZero() && at.Year() < 2037; _, at = at.Add(24 * time.Hour).ZoneBounds() {
			c := clockChange{zone, at, offset(at.Add(-time.Second)), offset(at)}
			if c.before == c.after {
				continue
			}
			rule := fmt.Sprint(at.UTC().Add(c.before).Format(time.TimeOnly), c.after-c.before)
			if at.Year() >= 2024 {
				rule += fmt.Sprint(" from ", c.before)
			}
			if _, known := index[rule]; !known {
				index[rule], rules = len(rules), append(rules, nil)
			}
			rules[index[rule]] = append(rules[index[rule]], c)
		}
	}
	return rules
}

// knownToServer reports whether the server's zone data, which may be older or newer than Go's, has the same offsets around the change.
func (c clockChange) knownToServer(t *testing.T, e *Env) bool {
	t.Helper()
	times := []time.Time{c.at.Add(-72 * time.Hour), c.at.Add(-time.Second), c.at, c.at.Add(72 * time.Hour)}
	clocks := Value[[]time.Time](t, e.Pool, "select array(select timezone($1, at) from unnest($2::timestamptz[]) at)", c.zone.String(), times)
	return slices.EqualFunc(times, clocks, func(at, clock time.Time) bool { return c.wallClock(at).Equal(clock) })
}

// ticks returns the sorted times at which cron is due, from two days before the change to four days after it. It is a reference
// implementation, independent of next_tick, that tests every minute.
func (c clockChange) ticks(cron string) (all []time.Time) {
	fields := strings.Fields(cron)
	var minutes [60]bool
	var hours [24]bool
	for i := range minutes {
		minutes[i], hours[i%24] = cronFieldMatches(fields[0], 0, i), cronFieldMatches(fields[1], 0, i%24)
	}
	matches := func(clock time.Time) bool {
		return minutes[clock.Minute()] && hours[clock.Hour()] && cronFieldMatches(fields[4], 0, int(clock.Weekday()))
	}
	fixed := fields[1][0] != '*'
	for at := c.at.Add(-48 * time.Hour).Truncate(time.Minute); at.Before(c.at.Add(96 * time.Hour)); at = at.Add(time.Minute) {
		firstOfTwoPasses := at.Before(c.at) && c.at.Sub(at) <= c.before-c.after
		standsInForSkipped := !at.Before(c.at) && at.Sub(c.at) < c.after-c.before
		if matches(c.wallClock(at)) && (!fixed || !firstOfTwoPasses) || fixed && standsInForSkipped && matches(at.UTC().Add(c.before)) {
			all = append(all, at)
		}
	}
	return all
}

// randomCron returns an expression whose hours are often next to the change. One in four omits a weekday next to it.
func (c clockChange) randomCron(r *rand.Rand, fixed bool) string {
	near := func() time.Time { return c.at.UTC().Add(c.before + time.Duration(r.IntN(240)-120)*time.Minute) }
	minute := []string{
		"0", fmt.Sprint(r.IntN(60)), fmt.Sprintf("%d,%d", r.IntN(30), 30+r.IntN(30)), fmt.Sprintf("*/%d", 1+r.IntN(30)),
	}[r.IntN(4)]
	from := r.IntN(24)
	hours := []string{"*", fmt.Sprintf("*/%d", 2+r.IntN(3)), fmt.Sprintf("*/%d", 2+r.IntN(22)), fmt.Sprintf("*/12,%d", near().Hour())}
	if fixed {
		hours = []string{
			fmt.Sprint(near().Hour()), fmt.Sprintf("%d,%d,%d", near().Hour(), near().Hour(), from), "0-23",
			fmt.Sprintf("%d-%d/%d", from, from+r.IntN(24-from), 1+r.IntN(6)),
		}
	}
	weekdays := "*"
	if r.IntN(4) == 0 {
		omitted := int(near().Weekday())
		weekdays = strings.Join(slices.Delete(strings.Fields("0 1 2 3 4 5 6"), omitted, omitted+1), ",")
	}
	return fmt.Sprintf("%s %s * * %s", minute, hours[r.IntN(len(hours))], weekdays)
}

// compare asks next_tick from the change itself, from random times around it, and from the ticks that follow those times.
func (c clockChange) compare(t *testing.T, e *Env, r *rand.Rand, cron string) {
	t.Helper()
	ticks := c.ticks(cron)
	next := func(after time.Time) time.Time { return ticks[slices.IndexFunc(ticks, after.Before)] }
	times := []time.Time{c.at.Add(-time.Microsecond), c.at}
	for _, reach := range slices.Repeat([]time.Duration{time.Hour, 3 * time.Hour, 26 * time.Hour}, slow.Size(2, 6)) {
		at := c.at.Add(time.Duration(r.Int64N(int64(2*reach))) - reach).Truncate(time.Second)
		if times = append(times, at); next(at).Sub(c.at) < 26*time.Hour {
			times = append(times, next(at))
		}
	}
	got := Value[[]time.Time](t, e.Pool, "select array(select pgqueue.next_tick($1, $2, at) from unnest($3::timestamptz[]) at)",
		cron, c.zone.String(), times)
	for i, at := range times {
		if want := next(at); !got[i].Equal(want) {
			t.Errorf("%q in %s after %s: %s, want %s", cron, c.zone, at.In(c.zone), got[i].In(c.zone), want.In(c.zone))
			return
		}
	}
}

// T8, T9: next_tick agrees with Go's package time for random expressions, under every rule by which a zone of the server changes its
// clocks.
func TestT9_ClockChanges(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, r := NewEnv(t, RealClock), slow.Rand(t, 0)
	rules, compared := clockRules(t, e), 0
	rounds := slow.Size(1, 6) * *Long
	for _, changes := range rules {
		for range rounds {
			if c := changes[r.IntN(len(changes))]; c.knownToServer(t, e) {
				compared++
				c.compare(t, e, r, c.randomCron(r, true))
				c.compare(t, e, r, c.randomCron(r, false))
			}
		}
	}
	if len(rules) < 100 || compared < len(rules)*rounds*8/10 {
		t.Errorf("compared only %d changes of %d rules", compared, len(rules))
	}
}

// T5, T9: after downtime across the start of summer time, a schedule enqueues the runs that it has missed.
func TestT9_MissedRuns(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	utc := func(day, hour, minute int) time.Time { return time.Date(2026, 3, day, hour, minute, 0, 0, time.UTC) }
	for _, c := range []struct {
		name, cron, zone string
		catchUp          *time.Duration
		from, until      time.Time
		want             []time.Time
	}{
		{"all", "0 */3 * * *", "Europe/Helsinki", new(24 * time.Hour), utc(28, 21, 0), utc(29, 7, 0), []time.Time{utc(28, 22, 0), utc(29, 3, 0), utc(29, 6, 0)}},
		{"latest", "0 */3 * * *", "Europe/Helsinki", nil, utc(28, 21, 0), utc(29, 3, 0), []time.Time{utc(29, 3, 0)}},
		// In Nuuk, 23:30 on the 28th is skipped, and its run is due at 00:30, or 01:30 UTC.
		{"shifted", "30 23 * * *", "America/Nuuk", new(30 * time.Minute), utc(27, 12, 0), utc(29, 1, 40), []time.Time{utc(29, 1, 30)}},
		{"latest shifted", "30 23 * * *", "America/Nuuk", nil, utc(27, 12, 0), utc(29, 1, 40), []time.Time{utc(29, 1, 30)}},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := e.NewNamespace()
			clock.Stop(t, c.from)
			e.Schedule(t, gen.DeclareScheduleParams{
				Name: "s", Cron: &c.cron, Zone: &c.zone, CatchUp: c.catchUp, Task: json.RawMessage(`{"task_name": "work"}`),
			})
			clock.Stop(t, c.until)
			for range 4 {
				e.RunSchedules(t, e.Pool)
			}
			got := scheduledFor(t, e, "work")
			slices.SortFunc(got, time.Time.Compare)
			wantTimes(t, got, c.want...)
		})
	}
}
