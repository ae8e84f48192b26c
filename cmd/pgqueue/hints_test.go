package main

import (
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/functions"
)

// TestHintsNameFlags fails if a hint of the server reaches the CLI's user with an SQL name that has a command or flag, or with a flag
// that no command has.
func TestHintsNameFlags(t *testing.T) {
	t.Parallel()
	// These have no equivalent in the CLI, are JSON members there too, or are arguments that it always passes.
	sqlOnly := strings.Fields(`await_any_signal declare_task delete_namespace discard_original expires_at explain_duplicates grant_producer
		on_duplicate on_failure open_lease pg_signal_backend pg_terminate_backend role_grant skip_duplicates task_type transaction_isolation`)
	hint := regexp.MustCompile(`hint(?: text)? :?= (?:'[^']*'|[^';])*`)
	literal, sqlName, flag := regexp.MustCompile(`'[^']*'`), regexp.MustCompile(`\b[a-z]+(_[a-z]+)+\b`), regexp.MustCompile(`--[a-z-]+`)
	commands := newRootCommand(&app{out: &output{w: io.Discard}}).Commands()
	flags := 0
	err := fs.WalkDir(functions.Files, ".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(file) != ".sql" {
			return err
		}
		source, err := fs.ReadFile(functions.Files, file)
		for _, expression := range hint.FindAllString(string(source), -1) {
			expression, _, _ = strings.Cut(expression, "detail =")
			text := commandHints.Replace(strings.ReplaceAll(strings.Join(literal.FindAllString(expression, -1), ""), "'", ""))
			for _, name := range sqlName.FindAllString(text, -1) {
				if !slices.Contains(sqlOnly, name) {
					t.Errorf("%s: add %s to commandHints: %s", file, name, text)
				}
			}
			for _, name := range flag.FindAllString(text, -1) {
				flags++
				if !slices.ContainsFunc(commands, func(c *cobra.Command) bool { return c.Flag(name[2:]) != nil }) {
					t.Errorf("%s: no command has %s: %s", file, name, text)
				}
			}
		}
		return err
	})
	if err != nil || flags == 0 {
		t.Fatalf("found %d flags in hints: %v", flags, err)
	}
}
