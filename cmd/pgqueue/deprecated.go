package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/sql"
)

// Deprecated flags are hidden from the help. They are not marked with pflag's MarkDeprecated, because cobra would print its warning
// into the output that scripts parse.

// addRetentionFlag adds the deprecated flag --retention to the doctor command. Without the flag, doctor uses the retention that is
// configured in the database.
func addRetentionFlag(cmd *cobra.Command, options *pgqueue.DiagnoseOptions) {
	cmd.Flags().Func("retention", "deprecated: use pgqueue.set_retention()", func(text string) error {
		var retention duration
		if err := retention.Set(text); err != nil {
			return err
		}
		if retention < 0 {
			return errors.New("a retention must not be negative")
		}
		options.Retention = new(time.Duration(retention))
		return nil
	})
	cmd.Flag("retention").Hidden = true
}

// withExtensionFlag adds the deprecated flag --extension to the sql command. Its replacement is --files.
func withExtensionFlag(a *app, cmd *cobra.Command) *cobra.Command {
	folder := cmd.Flags().String("extension", "", "deprecated: use --files")
	cmd.Flag("extension").Hidden = true
	cmd.MarkFlagsMutuallyExclusive("extension", "from")
	cmd.MarkFlagsMutuallyExclusive("extension", "files")
	next := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed("extension") {
			return next(cmd, args)
		}
		return a.writeExtension(*folder)
	}
	return cmd
}

func (a *app) writeExtension(folder string) error {
	if folder == "" {
		return usagef("--extension: expected a directory")
	}
	files, err := sql.Extension() //nolint:staticcheck // deprecated together with the flag
	if err != nil {
		return err
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return fmt.Errorf("write the extension: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		path := filepath.Join(folder, name)
		if err := os.WriteFile(path, []byte(files[name]), 0o644); err != nil {
			return fmt.Errorf("write the extension: %w", err)
		}
		if !a.json {
			a.printf("%s\n", path)
		} else if err := a.printJSON(map[string]string{"file": path}); err != nil {
			return err
		}
	}
	return nil
}
