package parse

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// abbreviations gives the UTC offset, in minutes, of each time zone abbreviation that has one usual meaning. CST, CDT, IST, BST and AST are
// omitted because they have several.
var abbreviations = map[string]int{
	"UTC": 0, "UT": 0, "UCT": 0, "GMT": 0, "Z": 0, "ZULU": 0,
	"WET": 0, "WEST": 60, "CET": 60, "CEST": 120, "EET": 120, "EEST": 180, "MSK": 180,
	"WAT": 60, "CAT": 120, "SAST": 120, "EAT": 180,
	"PKT": 300, "WIB": 420, "HKT": 480, "SGT": 480, "JST": 540, "KST": 540,
	"AWST": 480, "ACST": 570, "ACDT": 630, "AEST": 600, "AEDT": 660, "NZST": 720, "NZDT": 780,
	"NST": -210, "NDT": -150, "EST": -300, "EDT": -240, "MST": -420, "MDT": -360, "PST": -480, "PDT": -420,
	"AKST": -540, "AKDT": -480, "HST": -600,
}

// irregularWords are the words in IANA zone names that are not simply capitalized.
var irregularWords = strings.Fields(`au es of ACT CDT CHAT CST EDT EST GB GMT IN LHI MDT MET MST NSW NZ PDT PRC PST ROC ROK SU UCT US UTC
	BajaNorte BajaSur ComodRivadavia DeNoronha DumontDUrville EasterIsland McMurdo`)

var (
	utcOffset   = regexp.MustCompile(`^([+-])([01]\d|2[0-3])(?::?([0-5]\d)(?::?([0-5]\d))?)?$`)
	shortOffset = regexp.MustCompile(`^([+-])(\d(?::\d\d)?)$`)
	namedOffset = regexp.MustCompile(`^(?:UTC|GMT)([+-][\d:]+)$`)
	zoneName    = regexp.MustCompile(`^[A-Z][\w+-]{1,30}(/[\w+-]{1,30}){0,2}$`)
	zoneWord    = regexp.MustCompile(`[A-Z]+`)
)

// Zone parses the zone of a time, in any letter case: an IANA name (Europe/Berlin), a UTC offset (+01, +0100, +01:00),
// or an abbreviation with one usual meaning (UTC, Z, CET), which is a fixed offset.
func Zone(text string) (*time.Location, error) {
	name := strings.ToUpper(strings.TrimSpace(text))
	if minutes, ok := abbreviations[name]; ok {
		return time.FixedZone(name, minutes*60), nil
	}
	if m := namedOffset.FindStringSubmatch(name); m != nil {
		// In GMT+1, the plus means east of Greenwich in ISO 8601 but west in POSIX, so reject that form unless the offset is zero.
		// JavaScript's four-digit form, GMT+0100, is accepted because it is not a POSIX zone, so its sign is unambiguous.
		javaScript := len(m[1]) == len("+0100") && !strings.Contains(m[1], ":")
		if !javaScript && strings.Trim(m[1], "+-0:") != "" {
			return nil, fmt.Errorf("POSIX and ISO 8601 give the sign in %q opposite meanings; write only the offset, such as +02:00", text)
		}
		name = m[1]
	}
	if m := utcOffset.FindStringSubmatch(shortOffset.ReplaceAllString(name, "${1}0$2")); m != nil {
		seconds := digits(m[2])*3600 + digits(m[3])*60 + digits(m[4])
		if m[1] == "-" {
			seconds = -seconds
		}
		return time.FixedZone("", seconds), nil
	}
	if zoneName.MatchString(name) && name != "LOCAL" {
		if zone, err := time.LoadLocation(zoneWord.ReplaceAllStringFunc(name, ianaCase)); err == nil {
			return zone, nil
		}
	}
	return nil, fmt.Errorf("zone %.100q is unknown or has several meanings; use an offset such as +01:00 or a region such as Europe/Berlin", text)
}

func ianaCase(upper string) string {
	for _, word := range irregularWords {
		if strings.EqualFold(word, upper) {
			return word
		}
	}
	return upper[:1] + strings.ToLower(upper[1:])
}

// digits returns the value of a short string of decimal digits, or 0 for an empty string. It does not validate text, which must come from a
// regular expression match.
func digits(text string) (n int) {
	for _, c := range text {
		n = n*10 + int(c-'0')
	}
	return n
}

// instants returns the times at which a zone's clocks show the date and time of wall, earliest first. wall is that clock reading, stored as
// a UTC time. The result is empty if a clock change skips the reading, and has two elements if a clock change repeats it.
func instants(wall time.Time, zone *time.Location) []time.Time {
	var found []time.Time
	for _, shift := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, offset := wall.Add(shift).In(zone).Zone()
		at := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		if _, actual := at.Zone(); actual == offset && (len(found) == 0 || !at.Equal(found[0])) {
			found = append(found, at)
		}
	}
	return found
}
