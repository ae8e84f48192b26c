package pgqueueui

import (
	"fmt"
	"strconv"
	"time"

	"github.com/pgqueue/pgqueue/internal/parse"
)

// number formats an integer with commas as thousands separators.
func number[T int | int64](n T) string {
	text := strconv.FormatInt(int64(n), 10)
	for i := len(text) - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// rate formats a per-minute rate. Rates between 0 and 10 get one decimal place, as in "2.5", and all others are rounded to an integer.
func rate(r float64) string {
	if r > 0 && r < 9.95 {
		return strconv.FormatFloat(r, 'f', 1, 64)
	}
	return number(int64(r + 0.5))
}

// formatDuration formats a duration: in milliseconds or seconds below a minute, otherwise in its two largest units.
func formatDuration(d time.Duration) string {
	d = max(d, 0)
	switch {
	case d < time.Second:
		return fmt.Sprintf("%dms", d.Milliseconds())
	case d < 10*time.Second:
		return fmt.Sprintf("%.1fs", d.Truncate(100*time.Millisecond).Seconds())
	case d < time.Minute:
		return fmt.Sprintf("%ds", d/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%dm %02ds", d/time.Minute, d%time.Minute/time.Second)
	case d < 24*time.Hour:
		return fmt.Sprintf("%dh %02dm", d/time.Hour, d%time.Hour/time.Minute)
	}
	return fmt.Sprintf("%dd %02dh", d/(24*time.Hour), d%(24*time.Hour)/time.Hour)
}

// age formats the time that has elapsed since the given time. It truncates to whole seconds, because finer units would flicker each time
// the page refreshes.
func age(at time.Time) string { return ageAt(at, time.Now()) }

// ageAt is age as of another time than now.
func ageAt(at, asOf time.Time) string {
	d := max(asOf.Sub(at), 0).Truncate(time.Second)
	if d < time.Minute {
		return fmt.Sprintf("%ds", d/time.Second)
	}
	return formatDuration(d)
}

// ago formats a time relative to now, as "in 5m 00s" or "3s ago".
func ago(at time.Time) string {
	if d := time.Until(at); d > time.Second {
		return "in " + formatDuration(d.Truncate(time.Second))
	}
	return age(at) + " ago"
}

// clock formats a time of day, with the date unless it is today.
func clock(at time.Time) string {
	at = at.Local()
	if today := time.Now(); at.YearDay() == today.YearDay() && at.Year() == today.Year() {
		return at.Format("15:04:05")
	}
	return at.Format("2 Jan 15:04:05")
}

func formatTime(at time.Time) string { return parse.FormatTime(at.Local()) }

// formatOptionalDuration formats an optional duration, with a dash for nil.
func formatOptionalDuration(d *time.Duration) string {
	if d == nil {
		return "–"
	}
	return formatDuration(*d)
}
