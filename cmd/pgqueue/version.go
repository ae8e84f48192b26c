package main

import (
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/sql"
)

func newVersionCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: `  pgqueue version --json`,
		Args:    cobra.NoArgs,
		RunE:    func(*cobra.Command, []string) error { return a.printVersion() },
	}
}

func (a *app) printVersion() error {
	program := "unknown"
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		program = info.Main.Version
	}
	schema, err := sql.Version()
	if err != nil {
		return err
	}
	if a.json {
		return a.printJSON(map[string]any{"version": program, "schema": schema, "go": runtime.Version()})
	}
	a.printf("pgqueue %s, schema version %d, %s\n", program, schema, runtime.Version())
	return nil
}
