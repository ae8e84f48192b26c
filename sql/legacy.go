package sql

import (
	"fmt"
	"regexp"
	"strings"
)

// legacyVersion is the schema version of an early release whose migration files were later replaced. A database installed by that release
// therefore differs from what today's migrations 001 to 003 create. script/legacy.sql converts such a database when it is upgraded.
const legacyVersion = 3

var statement = regexp.MustCompile(`(?m)^(?:create|comment on) (?:--.*|'[^']*'|[^;'])*;`)

// schema4 returns the CREATE and COMMENT statements of migrations 001 to 003 whose beginning matches pattern. Those migrations were
// released with schema version 4, and never change. The template script/legacy.sql calls this function so that it need not repeat the
// statements.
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
