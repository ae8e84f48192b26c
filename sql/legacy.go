package sql

import (
	"fmt"
	"regexp"
	"strings"
)

// legacyVersion is the released schema that script/legacy.sql converts.
const legacyVersion = 3

var statement = regexp.MustCompile(`(?m)^(?:create|comment on) (?:--.*|'[^']*'|[^;'])*;`)

// schema4 returns the statements of schema 4's frozen migrations whose beginning matches a pattern, so that legacy.sql need not repeat
// them.
func schema4(pattern string) (string, error) {
	wanted, err := regexp.Compile(`^` + pattern + `\s`)
	if err != nil {
		return "", err
	}
	var found []string
	for _, name := range []string{"001_types.sql", "002_reports.sql", "003_tables.sql"} {
		source, err := migrations.ReadFile(name)
		if err != nil {
			return "", err
		}
		for _, text := range statement.FindAllString(string(source), -1) {
			if wanted.MatchString(text) {
				found = append(found, text)
			}
		}
	}
	if found == nil {
		return "", fmt.Errorf("schema 4 has no statement %q", pattern)
	}
	return strings.Join(found, "\n"), nil
}
