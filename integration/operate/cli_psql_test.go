package operate_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// cliSQL checks that running the output of pgqueue sql in psql installs the same schema as pgqueue migrate.
func cliSQL(t *testing.T, bin string) {
	slow.Long(t) // package sql tests the same scripts in the default run
	script := CLIWithURL(bin, "").Run(t, "", "sql")
	migrated, installed := pgtest.Empty(t), pgtest.Empty(t)
	CLIWithURL(bin, migrated.URL()).Run(t, "", "migrate")
	if out := PSQL(t, installed.URL(), script, "-1"); out != "" {
		t.Errorf("psql prints %q", out)
	}
	if got, want := Catalog(t, installed.Conn(t)), Catalog(t, migrated.Conn(t)); got != want {
		t.Errorf("the script makes another schema than migrate:\n%s", Difference(got, want))
	}
	createdID(t, CLIWithURL(bin, installed.URL()), "t")
	if out := CLIWithURL(bin, installed.URL()).Run(t, "", "migrate"); !strings.HasSuffix(out, ": up to date\n") {
		t.Errorf("migrate after psql prints %q", out)
	}
	partial := pgtest.Empty(t)
	PSQL(t, partial.URL(), "", "-c", "create schema pgqueue; create table pgqueue.schema_migration as select 1 as version", "-f", RepoPath("sql/001_types.sql"))
	PSQL(t, partial.URL(), CLIWithURL(bin, "").Run(t, "", "sql", "--from", "1"), "-1")
	createdID(t, CLIWithURL(bin, partial.URL()), "t")

	folder := filepath.Join(t.TempDir(), "release")
	written := strings.Fields(CLIWithURL(bin, "").Run(t, "", "sql", "--files", folder))
	if len(written) < 4 || !slices.Contains(written, filepath.Join(folder, "pgqueue.control")) {
		t.Errorf("sql --files prints %q", written)
	}
	PSQL(t, installed.URL(), "", "-f", filepath.Join(folder, "pgqueue-uninstall.sql"), "-f", filepath.Join(folder, "pgqueue-install.sql"))
}
