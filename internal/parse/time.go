package parse

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

var (
	// timeRemark matches a suffix that some programs print after a time: pgqueue's "(5m ago)", JavaScript's "(Central European Time)",
	// Java's "[Europe/Berlin]" and Go's monotonic clock reading, such as "m=+0.01". The input has already been converted to upper case.
	timeRemark = regexp.MustCompile(`(?: \([^()]*\)|\[[\w/+-]+\]| M=[+-][\d.]+)$`)
	basicTime  = regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)`)
	// dateAndClock captures the date, hour, minute, second, fraction, AM or PM, and the rest.
	dateAndClock = regexp.MustCompile(`^([^:]+?)(?:T|,? )(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?(?: ?([AP]M)\b)?((?:[ +A-Z-].*)?)$`)
	lateYear     = regexp.MustCompile(` \d{4}\b`)
	offsetName   = regexp.MustCompile(`^([+-]\d{4}) (?:[A-Z]{3,5}|[+-]\d+)$`)
	yearLast     = regexp.MustCompile(`^(\d\d?)([/-])(\d\d?)[/-](\d{4})$`)
	timeOfDay    = regexp.MustCompile(`^(?:[01]?\d|2[0-3]):\d\d(?::[\d.]+)?$`)

	dateLayouts = []string{"2006-1-2", "2006/1/2", "2.1.2006", "2 Jan 2006", "2-Jan-2006", "Jan 2 2006", "2 January 2006", "January 2 2006"}
)

// Time parses a date and time that includes a time zone. It accepts RFC 3339 and the formats that pgqueue, psql, Go and date(1) print. The
// zone can be any that [Zone] accepts, or the abbreviation of the local time zone.
func Time(text string) (time.Time, error) {
	if err := checkLength(text); err != nil {
		return time.Time{}, err
	}
	at, err := readTime(squeeze(text), time.Local, false)
	if err != nil {
		return time.Time{}, withCause(`it must be a time with its zone, such as "2030-01-31T09:00:00Z"`, err)
	}
	return at, nil
}

// FormatTime formats t for display, to the millisecond. It writes the time zone unambiguously, so that [Time] parses the result as the same
// instant even on a machine in another zone.
func FormatTime(t time.Time) string {
	const layout = "2006-01-02 15:04:05.000 "
	name, offset := t.Zone()
	if minutes, ok := abbreviations[name]; ok && minutes*60 == offset {
		return t.Format(layout + "MST")
	}
	return strings.TrimSuffix(t.Format(layout+"-07:00:00"), ":00")
}

// Moment is the start or end of a time range in a search filter. It is either relative to now (a positive Age) or a fixed time (At). The
// zero value means that the range is unbounded at this end.
type Moment struct {
	Age time.Duration
	At  time.Time
}

// From returns m as an absolute time. That is now minus m.Age if m.Age is positive, and otherwise m.At.
func (m Moment) From(now time.Time) time.Time {
	if m.Age > 0 {
		return now.Add(-m.Age)
	}
	return m.At
}

// TimeOrAge parses one end of a filter's time range: a [Time], or a positive [Duration] with an optional "ago". A time without a zone is
// read in the zone given by local, and a bare date is the start of that day.
func TimeOrAge(text string, local *time.Location) (Moment, error) {
	const expected = "it must be an age such as 30m, 2h or 7d, or a time such as 2030-01-31 or 2030-01-31T09:00:00Z"
	if err := checkLength(text); err != nil {
		return Moment{}, err
	}
	text = squeeze(text)
	if timeOfDay.MatchString(text) {
		return Moment{}, withCause(expected, fmt.Errorf(`%s could be a time of day or an age; add a date or "ago"`, text))
	}
	length, _ := cutAgo(text)
	age, ageErr := readDuration(length)
	switch {
	case ageErr == nil && age > 0:
		return Moment{Age: age}, nil
	case ageErr == nil && age == 0:
		// Reject an age of zero, which a script may pass for an unset variable. As an upper bound it would mean "before now", so the script
		// could select, and then discard, every task.
		return Moment{}, withCause(expected, errors.New("zero could mean now or no limit; use a positive age such as 1ms"))
	case ageErr == nil:
		return Moment{}, withCause(expected, errors.New("an age must be positive"))
	}
	at, err := readTime(text, local, true)
	if errors.Is(err, errSyntax) {
		err = ageErr
	}
	if err != nil {
		return Moment{}, withCause(expected, err)
	}
	return Moment{At: at}, nil
}

func readTime(text string, local *time.Location, zoneOptional bool) (time.Time, error) {
	if at, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return at, nil
	}
	if bareTerm.MatchString(text) {
		return time.Time{}, fmt.Errorf("%s has no unit, and could count seconds or milliseconds", text)
	}
	text = basicTime.ReplaceAllString(strings.ToUpper(text), "$1-$2-${3}T$4:$5:$6")
	remark := timeRemark.FindString(text)
	m := dateAndClock.FindStringSubmatch(strings.TrimSuffix(text, remark))
	if m == nil {
		day, err := readDate(text)
		if err != nil {
			return time.Time{}, err
		}
		if !zoneOptional {
			return time.Time{}, errors.New("it has no time of day and no zone")
		}
		return startOfDay(day, local), nil
	}
	year := lateYear.FindString(m[7]) // the year may follow the time of day, as in "Thu Jan 31 09:00:00 UTC 2030"
	day, err := readDate(m[1] + year)
	if err != nil {
		return time.Time{}, err
	}
	clock, err := readClock(digits(m[2]), digits(m[3]), digits(m[4]), m[5], m[6])
	if err != nil {
		return time.Time{}, err
	}
	switch zone := strings.TrimSpace(strings.Replace(m[7], year, "", 1)); {
	case zone != "":
		return inNamedZone(day.Add(clock), offsetName.ReplaceAllString(zone, "$1"), local)
	case remark != "": // the zone is given only in parentheses or brackets, as in "09:00 (UTC)"
		return inNamedZone(day.Add(clock), strings.Trim(remark, " ()[]"), local)
	case zoneOptional:
		return inZone(day.Add(clock), local)
	}
	return time.Time{}, errors.New("it has no zone; add Z for UTC, an offset or a region")
}

// readDate parses a date and returns its midnight in UTC. text must be in upper case, and may start with the weekday.
func readDate(text string) (time.Time, error) {
	text = strings.ReplaceAll(text, ", ", " ")
	first, rest, _ := strings.Cut(text, " ")
	for weekday := range time.Weekday(7) {
		if len(first) >= 3 && strings.HasPrefix(strings.ToUpper(weekday.String()), first) {
			day, err := readPlainDate(rest)
			if err == nil && day.Weekday() != weekday {
				err = fmt.Errorf("%s is a %s, not a %s", day.Format(time.DateOnly), day.Weekday(), weekday)
			}
			return day, err
		}
	}
	return readPlainDate(text)
}

func readPlainDate(text string) (time.Time, error) {
	if m := yearLast.FindStringSubmatch(text); m != nil {
		month, day := min(digits(m[1]), digits(m[3])), max(digits(m[1]), digits(m[3]))
		if day <= 12 && day != month {
			return time.Time{}, fmt.Errorf("%s could start with the day or the month; write year-month-day", text)
		}
		text = fmt.Sprintf("%s-%02d-%02d", m[4], month, day)
	}
	for _, layout := range dateLayouts {
		day, err := time.Parse(layout, text)
		if err == nil {
			return day, nil
		}
		if strings.HasSuffix(err.Error(), "out of range") {
			return time.Time{}, fmt.Errorf("there is no date %q", text)
		}
	}
	return time.Time{}, errSyntax
}

// readClock returns a time of day as the time since midnight. half is AM, PM or empty.
func readClock(hour, minute, second int, fraction, half string) (time.Duration, error) {
	if hour > 23 || minute > 59 || second > 59 || half != "" && (hour < 1 || hour > 12) {
		return 0, errors.New("the time of day is out of range")
	}
	switch half {
	case "AM":
		hour %= 12
	case "PM":
		hour = hour%12 + 12
	}
	return time.Duration(hour*3600+minute*60+second)*time.Second + time.Duration(digits((fraction + "000000000")[:9])), nil
}

func startOfDay(day time.Time, zone *time.Location) time.Time {
	if found := instants(day, zone); len(found) > 0 {
		return found[0]
	}
	// A clock change skips midnight on this day, so the day starts at that change.
	_, change := day.Add(-24 * time.Hour).In(zone).ZoneBounds()
	return change
}

func inNamedZone(wall time.Time, name string, local *time.Location) (time.Time, error) {
	zone, err := Zone(name)
	for _, at := range instants(wall, local) {
		abbreviation, offset := at.Zone()
		if !strings.EqualFold(abbreviation, name) {
			continue
		}
		if err != nil {
			return at, nil
		}
		if _, usual := at.In(zone).Zone(); usual != offset {
			return time.Time{}, fmt.Errorf("%s is %s here but usually %s; write the offset", name, at.Format("-07:00"), at.In(zone).Format("-07:00"))
		}
	}
	if err != nil {
		return time.Time{}, err
	}
	return inZone(wall, zone)
}

func inZone(wall time.Time, zone *time.Location) (time.Time, error) {
	switch found := instants(wall, zone); len(found) {
	case 0:
		return time.Time{}, fmt.Errorf("a clock change skips %s in zone %s", wall.Format(time.DateTime), zone)
	case 1:
		return found[0], nil
	default:
		return time.Time{}, fmt.Errorf("a clock change repeats %s in zone %s; write the offset, %s or %s",
			wall.Format(time.DateTime), zone, found[0].Format("-07:00"), found[1].Format("-07:00"))
	}
}
