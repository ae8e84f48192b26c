package parse

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

var durations = map[time.Duration][]string{
	0: {"0", "-0", "0ms", "00:00:00", "@ 0", "PT0S"},
	90 * time.Minute: {"1h30m", "+1.5H", "1H30M", " 1h 30m\n", "90 minutes", "1 hour and 30 mins", "01:30:00", "pt1h30m",
		"0 years 0 mons 0 days 1 hours 30 mins 0.0 secs"},
	26 * time.Hour:          {"1d2h", "1d 02h", "1 day 02:00:00", "1 day, 2:00:00", "1 2:00:00", "26:00:00", "@ 1 day 2 hours", "P1DT2H"},
	-26 * time.Hour:         {"-1d2h", "-1 days -02:00:00", "-1 2:00:00", "-26:00:00", "@ 1 day 2 hours ago", "P-1DT-2H", "-P1DT2H"},
	-22 * time.Hour:         {"-1 days +02:00:00", "+0-0 -1 +2:00:00", "@ 1 day -2 hours ago"},
	1500 * time.Microsecond: {"1.5ms", "1500\u00b5s", "1500\u03bcs", "00:00:00.0015"},
	14 * 24 * time.Hour:     {"2w", "2 Weeks", "P2W"},
}

func TestDuration(t *testing.T) {
	for want, texts := range durations {
		for _, text := range texts {
			if got, err := Duration(text); err != nil || got != want {
				t.Errorf("%q: got %v, %v, want %v", text, got, err, want)
			}
		}
	}
	for text, cause := range map[string]string{
		"": "not a duration", "-": "not a duration", "P": "not a duration", "1,5h": "not a duration", "1h-2h": "not a duration",
		"30": "no unit", "1h30": "no unit", "1M": "minutes or months", "1 mon": "vary in length", "P1M": "vary in length",
		"01:30": "hours and minutes, or", "-1h 30m": "minus sign", "3 ticks": "unknown unit", "106752d": "292 years", "106751d24h": "292 years",
	} {
		_, err := Duration(text)
		wantCause(t, text, err, cause)
	}
}

func TestDurationSpellingsAgree(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	for range 500 {
		d, h, m, s, us := r.IntN(100000), r.IntN(24), r.IntN(60), r.IntN(60), r.IntN(1e6)
		want := time.Duration((d*24+h)*60+m)*time.Minute + time.Duration(s*1e6+us)*time.Microsecond
		for _, format := range []string{"%dd%dh%dm%ds%dus", "%d days %02d:%02d:%02d.%06d", "@ %d days %d hours %d mins %d.%06d secs", "P%dDT%dH%dM%d.%06dS"} {
			text := anyCase(r, fmt.Sprintf(format, d, h, m, s, us))
			if got, err := Duration(text); err != nil || got != want {
				t.Fatalf("%q: got %v, %v, want %v", text, got, err, want)
			}
		}
	}
}

func TestReleasedDurationsKeepTheirMeaning(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 3))
	for range 2000 {
		text := []string{"", "", "-", "+"}[r.IntN(4)]
		for range 1 + r.IntN(4) {
			text += fmt.Sprintf([]string{"%d", "%d.", ".%d", "0%d.3333333"}[r.IntN(4)], r.IntN(1000)) + strings.Fields("w d h m s ms us µs ns")[r.IntN(9)]
		}
		checkDuration(t, text)
	}
}

func checkDuration(t *testing.T, text string) {
	t.Helper()
	got, err := Duration(text)
	for _, released := range []func(string) (time.Duration, error){releasedDuration, time.ParseDuration} {
		if want, wantErr := released(text); wantErr == nil && want != -1<<63 && (err != nil || got != want) {
			t.Fatalf("%q: got %v, %v, but releases read %v", text, got, err, want)
		}
	}
	if want, err := releasedDuration(text); err == nil && want > 0 {
		if bound, err := TimeOrAge(text, time.UTC); err != nil || bound.Age != want {
			t.Fatalf("%q: a filter reads %v, %v, but releases read %v", text, bound, err, want)
		}
	}
	if again, err := Duration(got.String()); err != nil || again != got {
		t.Fatalf("%v reads back as %v, %v", got, again, err)
	}
}

var knownStatuses = []string{"READY", "RUNNING", "SUCCESSFUL", "FAILED", "LOST", "DISCARDED"}

func TestStatuses(t *testing.T) {
	r := rand.New(rand.NewPCG(4, 4))
	for range 50 {
		for _, text := range []string{strings.Join(knownStatuses, ","), "queued, in progress ,succeeded,failure,lost,canceled"} {
			if got, err := Statuses(anyCase(r, text), knownStatuses); err != nil || !slices.Equal(got, knownStatuses) {
				t.Fatalf("%q: got %v, %v", text, got, err)
			}
		}
	}
	for text, cause := range map[string]string{"": "unknown", "lost,": "unknown", "retry": "unknown", "dead": "FAILED or LOST"} {
		_, err := Statuses(text, knownStatuses)
		wantCause(t, text, err, cause)
	}
}

var zones = strings.Fields(`UTC Etc/UTC Etc/GMT+5 Europe/Berlin US/Eastern Japan NZ EST5EDT America/Port-au-Prince Africa/Dar_es_Salaam
	Europe/Isle_of_Man Antarctica/McMurdo America/Argentina/Buenos_Aires`)

func TestZone(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 5))
	for _, name := range slices.Repeat(zones, 10) {
		if got, err := Zone(anyCase(r, name)); err != nil || got.String() != name {
			t.Fatalf("%q: got %v, %v", name, got, err)
		}
	}
	for _, text := range []string{"", "Local", "Europe", "Mars/Olympus", "+25", "+130", "CST"} {
		_, err := Zone(text)
		wantCause(t, text, err, "unknown")
	}
}

func TestInt(t *testing.T) {
	for _, text := range []string{"10", " +10 ", "010", "10.0", "1e1", "1.0E+01", "100e-1"} {
		if got, err := Int(text); err != nil || got != 10 {
			t.Errorf("%q: got %v, %v", text, got, err)
		}
	}
	for text, cause := range map[string]string{
		"": "whole", "1.5": "whole", "1.00000000000000000001": "whole", "0x10": "whole", "1e99": "range", "1.000": "separator", "1,000": "separator",
	} {
		_, err := Int(text)
		wantCause(t, text, err, cause)
	}
}

func FuzzDurationStatusZone(f *testing.F) {
	seeds := slices.Concat(knownStatuses, zones, []string{"+01:00", "GMT+0100"})
	for _, texts := range durations {
		seeds = append(seeds, texts...)
	}
	slices.Sort(seeds)
	for _, text := range seeds {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		checkDuration(t, text)
		upper := strings.ToUpper(strings.TrimSpace(text))
		status, err := Status(text, knownStatuses)
		if slices.Contains(knownStatuses, upper) && status != upper || (err == nil) != slices.Contains(knownStatuses, status) {
			t.Fatalf("got status %q, %v", status, err)
		}
		if zone, err := Zone(text); err == nil {
			want := time.Date(2030, 1, 15, 12, 0, 0, 0, zone)
			if got, err := readTime("2030-01-15 12:00 "+upper, time.UTC, false); err != nil || !got.Equal(want) {
				t.Fatalf("a time in this zone is %v, %v, want %v", got, err, want)
			}
		}
	})
}

func TestFormatDuration(t *testing.T) {
	for _, text := range []string{"500ms", "1.5s", "1m", "1m30s", "1h", "1h30m", "1h0m10s", "24h", "36h", "7d"} {
		d, err := Duration(text)
		if got := FormatDuration(d); err != nil || got != text {
			t.Errorf("%s is formatted as %s, %v", text, got, err)
		}
	}
}

func TestLongValues(t *testing.T) {
	if got, err := Duration(" " + strings.Repeat("1s", 100) + " "); err != nil || got != 100*time.Second {
		t.Errorf("a duration of 200 bytes gives %v, %v", got, err)
	}
	long := strings.Repeat("1s", 101)
	_, duration := Duration(long)
	_, at := Time(long)
	_, age := TimeOrAge(long, time.UTC)
	for _, err := range []error{duration, at, age} {
		if fmt.Sprint(err) != "it has 202 bytes, at most 200 are allowed" {
			t.Errorf("the error is %v", err)
		}
	}
}
