package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/sql"
)

func newSQLCommand(a *app) *cobra.Command {
	var from int
	var folder, ternFolder string
	cmd := &cobra.Command{
		Use:   "sql",
		Short: "Print the SQL that installs or upgrades the schema",
		Long: `Prints the SQL equivalent of pgqueue migrate, for use with psql or another
client. It does not connect to a database.

The script is one atomic statement. It fails, with instructions, if the database
already has a complete, partial or newer schema. With --from, it fails unless
the schema is at that version.

--files writes all SQL files to a directory instead: the PostgreSQL extension,
and psql scripts to install, uninstall, prepare a running queue for an upgrade
and upgrade from each release.

--tern writes migrations and a tern.conf to a directory of their own. Run
"tern migrate" there to install into an empty pgqueue schema or to upgrade.`,
		Example: `  pgqueue sql | psql -X -v ON_ERROR_STOP=1 mydb
  pgqueue sql --from 4 | psql -X -v ON_ERROR_STOP=1 mydb
  pgqueue sql --files ./release
  pgqueue sql --tern ./pgqueue-migrations`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case cmd.Flags().Changed("files"):
				return a.writeFiles("--files", folder, sql.Files)
			case cmd.Flags().Changed("tern"):
				return a.writeFiles("--tern", ternFolder, func() (map[string]string, error) { return ternFiles(ternFolder) })
			}
			return a.printSQL(cmd.Flags().Changed("from"), from)
		},
	}
	cmd.Flags().IntVar(&from, "from", 0, "print the upgrade from this schema `version` (select pgqueue.schema_version())")
	cmd.Flags().StringVar(&folder, "files", "", "write all scripts and extension files to this `directory`")
	cmd.Flags().StringVar(&ternFolder, "tern", "", "write tern migrations and a tern.conf to this `directory`")
	cmd.MarkFlagsMutuallyExclusive("from", "files", "tern")
	return cmd
}

func (a *app) printSQL(upgrade bool, from int) error {
	version, err := sql.Version()
	if err != nil {
		return err
	}
	result := map[string]any{"version": version}
	var script string
	if upgrade {
		result["from"] = from
		if script, err = sql.UpgradeScript(from); err != nil {
			return usagef("--from: %v", err)
		}
	} else if script, err = sql.Script(); err != nil {
		return err
	}
	if a.json {
		result["sql"] = script
		return a.printJSON(result)
	}
	a.printf("%s", script)
	return nil
}

// ternFiles returns the migration files for the tool tern that --tern writes to folder. It omits tern.conf if the folder already has one,
// because the existing file may contain connection settings. It rejects a folder that has other migrations, because their sequence numbers
// would collide with those of pgqueue's migrations.
func ternFiles(folder string) (map[string]string, error) {
	files, err := sql.TernFiles()
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(folder)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the directory: %w", err)
	}
	for _, entry := range entries {
		if _, ours := files[entry.Name()]; !ours && filepath.Ext(entry.Name()) == ".sql" {
			return nil, usagef("--tern: %s is not one of this version's migrations: use a directory for pgqueue alone",
				filepath.Join(folder, entry.Name()))
		}
		if entry.Name() == "tern.conf" {
			delete(files, entry.Name())
		}
	}
	return files, nil
}

func (a *app) writeFiles(flag, folder string, contents func() (map[string]string, error)) error {
	if folder == "" {
		return usagef("%s: expected a directory", flag)
	}
	files, err := contents()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return fmt.Errorf("create the directory: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		path := filepath.Join(folder, name)
		if err := os.WriteFile(path, []byte(files[name]), 0o644); err != nil {
			return fmt.Errorf("write the files: %w", err)
		}
		if a.json {
			if err := a.printJSON(map[string]string{"file": path}); err != nil {
				return err
			}
			continue
		}
		a.printf("%s\n", path)
	}
	return nil
}
