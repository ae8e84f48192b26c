package parse

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const amountPattern = `(\d+(?:\.\d*)?|\.\d+)`

var (
	unitTerm  = regexp.MustCompile(`^([+-]?)` + amountPattern + ` ?(\pL+)(?:,? and |, | )?`)
	clockTerm = regexp.MustCompile(`^([+-]?)(?:(\d+) )?(\d+):([0-5]\d)(?::([0-5]\d(?:\.\d+)?))?$`)
	bareTerm  = regexp.MustCompile(`^[+-]?` + amountPattern + `$`)
	// mixedSigns matches the signed years-months and days at the start of an interval that PostgreSQL prints with IntervalStyle
	// sql_standard, as in +0-0 +1 -1:00:00.
	mixedSigns = regexp.MustCompile(`^([+-])(\d+)-(\d+) ([+-]\d+) `)
	// isoDuration captures the sign, then one amount for each of isoUnits.
	isoDuration = regexp.MustCompile(strings.ReplaceAll(
		`^(?i)([+-]?)P(?:#Y)?(?:#M)?(?:#W)?(?:#D)?(?:T(?:#H)?(?:#M)?(?:#S)?)?$`, "#", `(-?\d+(?:\.\d+)?)`))
	isoUnits = []string{"y", "mon", "w", "d", "h", "m", "s"}

	errTooLong = errors.New("it is longer than 292 years")
)

// Duration parses a duration in the format of Go (1h30m), PostgreSQL (90 minutes, 1 day 02:00:00) or ISO 8601 (PT90M). A day is 24 hours
// and a week is 7 days. The result may be zero or negative.
func Duration(text string) (time.Duration, error) {
	if err := checkLength(text); err != nil {
		return 0, err
	}
	d, err := readDuration(squeeze(text))
	if err != nil {
		return 0, withCause(fmt.Sprintf("%q is not a duration such as 500ms, 30s, 10m, 1h30m, 7d or 2w", text), err)
	}
	return d, nil
}

// FormatDuration formats a duration exactly, as Duration reads it, and without trailing zero units: 1m, 1h30m or 7d.
func FormatDuration(d time.Duration) string {
	const day = 24 * time.Hour
	if d > day && d%day == 0 {
		return fmt.Sprintf("%dd", d/day)
	}
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// term is one component of a duration, such as "-90 minutes", split into its parts but not yet converted to a number.
type term struct{ sign, amount, unit string }

func readDuration(text string) (time.Duration, error) {
	text, ago := cutAgo(strings.TrimPrefix(text, "@ "))
	text = mixedSigns.ReplaceAllString(text, "$1$2 years $1$3 months $4 days ")
	split := splitTerms
	if isoDuration.MatchString(text) {
		split = splitISO
	}
	terms, negative, err := split(text)
	if err != nil {
		return 0, err
	}
	if len(terms) == 0 {
		return 0, errSyntax
	}
	var total time.Duration
	for _, t := range terms {
		d, err := t.length()
		if err != nil {
			return 0, err
		}
		if t.sign == "-" {
			d = -d
		}
		if d > 0 && total > math.MaxInt64-d || d < 0 && total < -math.MaxInt64-d {
			return 0, errTooLong
		}
		total += d
	}
	if negative != ago {
		total = -total
	}
	return total, nil
}

func cutAgo(text string) (rest string, found bool) {
	if i := len(text) - len(" ago"); i > 0 && strings.EqualFold(text[i:], " ago") {
		return text[:i], true
	}
	return text, false
}

func splitISO(text string) (terms []term, negative bool, err error) {
	m := isoDuration.FindStringSubmatch(text)
	for i, signed := range m[2:] {
		if amount := strings.TrimPrefix(signed, "-"); amount != "" {
			terms = append(terms, term{strings.TrimSuffix(signed, amount), amount, isoUnits[i]})
		}
	}
	return terms, m[1] == "-", nil
}

// splitTerms splits a duration in Go's or PostgreSQL's format into terms. Go's format has no spaces and one sign for the whole duration,
// and negative is true if that sign is a minus. In PostgreSQL's format, each term has its own sign and negative is false.
func splitTerms(text string) (terms []term, negative bool, err error) {
	for rest := text; rest != ""; {
		if m := unitTerm.FindStringSubmatch(rest); m != nil {
			terms, rest = append(terms, term{m[1], m[2], m[3]}), rest[len(m[0]):]
			continue
		}
		last, err := splitUnitless(rest)
		if err != nil {
			return nil, false, err
		}
		terms, rest = append(terms, last...), ""
	}
	compact := !strings.ContainsAny(text, " :")
	for i, t := range terms {
		inClock := i > 0 && unitOf(terms[i-1].unit) == "h" || i+1 < len(terms) && unitOf(terms[i+1].unit) == "s"
		switch {
		case t.unit == "M" && !inClock:
			return nil, false, errors.New("a capital M could mean minutes or months; write m for minutes")
		case i > 0 && compact && t.sign != "":
			return nil, false, errSyntax
		case i == 1 && !compact && terms[0].sign == "-" && t.sign == "":
			return nil, false, errors.New("the minus sign could apply to the first part or to all; give each part a sign")
		}
	}
	if compact && strings.HasPrefix(text, "-") {
		terms[0].sign, negative = "", true
	}
	return terms, negative, nil
}

// splitUnitless returns the terms for the last part of a duration, if that part has no unit names. text must be a zero, or
// hours:minutes:seconds with an optional number of days in front, as in "02:00:00" or "1 02:00:00".
func splitUnitless(text string) ([]term, error) {
	if m := bareTerm.FindStringSubmatch(text); m != nil {
		if strings.Trim(m[1], "0.") != "" {
			return nil, fmt.Errorf("%s has no unit", text)
		}
		return []term{{"", "0", "s"}}, nil
	}
	m := clockTerm.FindStringSubmatch(text)
	switch {
	case m == nil:
		return nil, errSyntax
	case m[5] == "":
		return nil, fmt.Errorf("%s could be hours and minutes, or minutes and seconds", text)
	}
	return []term{{m[1], cmp.Or(m[2], "0"), "d"}, {m[1], m[3], "h"}, {m[1], m[4], "m"}, {m[1], m[5], "s"}}, nil
}

func (t term) length() (time.Duration, error) {
	switch unit := unitOf(t.unit); unit {
	case "":
		return 0, fmt.Errorf("unknown unit %q", t.unit)
	case "calendar":
		if strings.Trim(t.amount, "0.") != "" {
			return 0, errors.New("months and years vary in length; use days")
		}
		return 0, nil
	case "d", "w":
		days, err := strconv.ParseFloat(t.amount, 64)
		if unit == "w" {
			days *= 7
		}
		nanoseconds := math.Round(days * float64(24*time.Hour))
		if err != nil || nanoseconds >= math.MaxInt64 {
			return 0, errTooLong
		}
		return time.Duration(nanoseconds), nil
	default:
		d, err := time.ParseDuration(t.amount + unit)
		if err != nil {
			return 0, errTooLong // the syntax is already checked, so the error can only be an overflow
		}
		return d, nil
	}
}

// unitOf returns the short name of a unit, "calendar" for months and years, or "" for an unknown one.
func unitOf(name string) string {
	switch strings.ToLower(name) {
	case "ns", "nsec", "nsecs", "nanosecond", "nanoseconds":
		return "ns"
	case "us", "\u00b5s", "\u03bcs", "usec", "usecs", "microsecond", "microseconds":
		return "us"
	case "ms", "msec", "msecs", "millisecond", "milliseconds":
		return "ms"
	case "s", "sec", "secs", "second", "seconds":
		return "s"
	case "m", "min", "mins", "minute", "minutes":
		return "m"
	case "h", "hr", "hrs", "hour", "hours":
		return "h"
	case "d", "day", "days":
		return "d"
	case "w", "wk", "wks", "week", "weeks":
		return "w"
	case "mo", "mon", "mons", "month", "months", "y", "yr", "yrs", "year", "years":
		return "calendar"
	}
	return ""
}
