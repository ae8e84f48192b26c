package sql

import (
	"maps"
	"strings"
)

// Extension returns the files of the PostgreSQL extension by name: its control file, and its install and update scripts.
//
// Deprecated: Use [Files], which also returns the scripts for psql.
func Extension() (map[string]string, error) {
	all, err := Files()
	maps.DeleteFunc(all, func(name, _ string) bool {
		return !strings.HasSuffix(name, ".control") && !strings.HasPrefix(name, "pgqueue--")
	})
	return all, err
}
