package parse

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func location(t testing.TB, name string) *time.Location {
	t.Helper()
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

func wantCause(t *testing.T, text string, err error, cause string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), cause) {
		t.Errorf("%q: got error %v, want %q", text, err, cause)
	}
}

// anyCase changes the case of letters at random and adds surrounding whitespace.
func anyCase(r *rand.Rand, text string) string {
	changed := []string{"", " ", "\t", "\u00a0"}[r.IntN(4)]
	for _, c := range text {
		changed += []func(string) string{strings.ToLower, strings.ToUpper}[r.IntN(2)](string(c))
	}
	return changed + []string{"", " ", "\r\n"}[r.IntN(3)]
}

var nineUTC = []string{
	"2030-01-31T09:00:00Z", "2030-01-31t09:00z", "2030-01-31 09:00:00+00", "2030-01-31 10:00+0100", "2030-01-31 14:30 +5:30",
	"2030-01-31 09:00:00.000 UTC (in 3d2h)", "2030-01-31 10:00:00.000 CET (5m ago)", "2030-01-31 06:00:00.000 -03",
	"2030-01-31 09:53:28+00:53:28", "2030-01-31 04:00 america/new_york", "2030-01-31 10:00:00 +0100 CET m=+0.01",
	"Thu Jan 31 09:00:00 2030 UTC", "Thu 31 Jan 09:00:00 2030 UTC", "01/31/2030 09:00:00 UTC", "31/01/2030 09:00:00 UTC",
	"31.01.2030 10:00:00 CET", "Thu Jan 31 09:00:00 AM UTC 2030", "Thu, 31 Jan 2030 09:00:00 GMT", "20300131T090000Z",
	"Thu Jan 31 2030 10:00:00 GMT+0100 (Central European Standard Time)", "2030-01-31T10:00+01:00[Europe/Berlin]",
	"January 31, 2030, 6:00 pm JST", "2030/1/31 12:00 AM -09", "2030-01-31 10:00 (CET)",
}

func TestTime(t *testing.T) {
	for _, text := range nineUTC {
		if got, err := Time(text); err != nil || !got.Equal(time.Date(2030, 1, 31, 9, 0, 0, 0, time.UTC)) {
			t.Errorf("%q: got %v, %v", text, got, err)
		}
	}
	for text, cause := range map[string]string{
		"2030-01-31":                     "no time of day",
		"2030-01-31 09:00":               "no zone",
		"2030-02-30 09:00Z":              "there is no date",
		"2030-01-31 09:60Z":              "out of range",
		"2030-01-31 13:00 PM UTC":        "out of range",
		"01/02/2030 09:00 UTC":           "the day or the month",
		"2030-01-31 09:00 IST":           "several meanings",
		"2030-01-31 09:00 PST":           "+08:00 here but usually -08:00",
		"2030-01-31 09:00 UTC+2":         "opposite meanings",
		"2030-01-31 09:00:00+00 BC":      "unknown",
		"2030-03-31 02:30 Europe/Berlin": "skips",
		"2030-10-27 02:30 Europe/Berlin": "+02:00 or +01:00",
		"Fri, 31 Jan 2030 09:00:00 GMT":  "is a Thursday",
		"1896080400":                     "seconds or milliseconds",
	} {
		_, err := readTime(text, location(t, "Asia/Manila"), false)
		wantCause(t, text, err, cause)
	}
}

func TestTimeOrAge(t *testing.T) {
	havana, now := location(t, "America/Havana"), time.Date(2030, 1, 31, 9, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"2h":                   "2030-01-31 07:00:00",
		" 2 hours AGO ":        "2030-01-31 07:00:00",
		"02:00:00 ago":         "2030-01-31 07:00:00",
		"1 day 02:00:00":       "2030-01-30 07:00:00",
		"2024-01-31":           "2024-01-31 05:00:00",
		"31 Jan 2024":          "2024-01-31 05:00:00",
		"2024-01-31T09:00":     "2024-01-31 14:00:00",
		"2024-01-31 09:00 CST": "2024-01-31 14:00:00",
		"2024-03-10":           "2024-03-10 05:00:00", // daylight saving time starts in Havana, so this day has no midnight
		"2024-11-03":           "2024-11-03 04:00:00", // daylight saving time ends in Havana, so midnight occurs twice
	} {
		if got, err := TimeOrAge(text, havana); err != nil || got.From(now).UTC().Format(time.DateTime) != want {
			t.Errorf("%q: got %v, %v, want %s", text, got, err, want)
		}
	}
	for text, cause := range map[string]string{
		"": "must be an age", "0s": "positive", "0ms": "now or no limit", "-2h": "positive", "09:00:00": "time of day or an age", "1 month": "vary in length", "30": "no unit",
	} {
		_, err := TimeOrAge(text, havana)
		wantCause(t, text, err, cause)
	}
}

func TestPrintedTimesReadBack(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for name := range strings.FieldsSeq(`UTC Europe/Berlin Europe/Dublin Europe/Moscow America/Chicago America/Sao_Paulo America/St_Johns
		Asia/Shanghai Asia/Kolkata Asia/Kathmandu Asia/Manila Australia/Lord_Howe Africa/Monrovia`) {
		zone := location(t, name)
		for range 100 {
			want := time.UnixMilli(r.Int64N(4e12)).In(zone)
			texts := []string{FormatTime(want), want.Format("2006-01-02 15:04:05.999999-07:00:00")}
			if _, offset := want.Zone(); offset%60 == 0 {
				texts = append(texts, want.String(), want.Format(time.RFC3339Nano), want.Format("Mon Jan _2 03:04:05.000 PM 2006 -0700"))
			}
			for _, text := range texts {
				if got, err := readTime(squeeze(anyCase(r, text)), time.UTC, false); err != nil || !got.Equal(want) {
					t.Fatalf("%q: got %v, %v, want %v", text, got, err, want)
				}
			}
		}
	}
}

func FuzzTime(f *testing.F) {
	for _, text := range append(nineUTC, "2030-01-31", "2h ago") {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Time(text)
		bound, boundErr := TimeOrAge(text, time.Local)
		if released, releasedErr := time.Parse(time.RFC3339Nano, text); releasedErr == nil && (err != nil || !got.Equal(released)) {
			t.Fatalf("got %v, %v, but releases read %v", got, err, released)
		}
		if err != nil {
			return
		}
		if boundErr != nil || !bound.At.Equal(got) {
			t.Fatalf("a filter reads %v, %v, want %v", bound, boundErr, got)
		}
		if _, offset := got.Zone(); max(offset, -offset) >= 24*3600 || offset < 0 && offset > -60 {
			return // Skip the round trip through FormatTime, because no real time zone has such a UTC offset.
		}
		if again, err := Time(FormatTime(got)); err != nil || !again.Equal(got.Truncate(time.Millisecond)) {
			t.Fatalf("%q reads back as %v, %v", FormatTime(got), again, err)
		}
	})
}
