package sql

import (
	"embed"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"text/template"
)

//go:embed script
var scriptFiles embed.FS

var scripts = template.Must(template.New("").Funcs(template.FuncMap{
	"functionNames": functionNames,
	"shape":         shape,
	"schema4":       schema4,
	"lockTimeout":   func() string { return lockTimeout },
}).ParseFS(scriptFiles, "script/*"))

//go:embed released.txt
var released string

// script is the data for the templates in script/.
type script struct {
	Version    int
	From       int // the version that an upgrade starts from
	Migrations string
	Signatures []signature
	After      []afterStep
	Warned     bool // the caller of the uninstall script has already searched for functions that use the schema
}

// Number returns the number of the first pending migration.
func (s script) Number() int { return s.From + 1 }

// Marked reports whether schema version s.Version stores its number in the system catalogs, as the default of the column
// schema_migration.version. See script/version.sql.
func (s script) Marked() bool { return s.Version >= firstMarkedVersion }

// renderScript returns the script that upgrades the schema from version from (0 for an install) to the latest version. It renders the named
// template with all the migrations in between.
func renderScript(loaded []migration, from int, name string) (string, error) {
	return plan{loaded: loaded, from: from}.script(name, len(loaded))
}

func (s script) render(name string) (string, error) {
	var b strings.Builder
	if err := scripts.ExecuteTemplate(&b, name, s); err != nil {
		return "", fmt.Errorf("write %s: %w", name, err)
	}
	return b.String(), nil
}

// Script returns SQL that installs the schema, for psql or any other client. It is one statement, which fails if
// the database already has a complete, partial or newer installation.
func Script() (string, error) {
	loaded, err := load()
	if err != nil {
		return "", err
	}
	return renderScript(loaded, 0, "install.sql")
}

// UpgradeScript returns SQL that upgrades the schema from the given version to [Version]. It is one statement,
// which fails if the database is at any other version.
func UpgradeScript(from int) (string, error) {
	loaded, err := load()
	if err != nil {
		return "", err
	}
	return upgradeScript(loaded, from, "upgrade.sql")
}

func upgradeScript(loaded []migration, from int, name string) (string, error) {
	switch newest := len(loaded); {
	case from < 1:
		return "", fmt.Errorf("there is no schema version %d to upgrade: the first is 1", from)
	case from == newest:
		return "", fmt.Errorf("schema version %d is the latest that this binary supports: there is nothing to upgrade", from)
	case from > newest:
		return "", fmt.Errorf("schema version %d is newer than this binary's (%d)", from, newest)
	}
	return renderScript(loaded, from, name)
}

// Files returns, by name, the SQL files for use without Go: the PostgreSQL extension, and psql scripts to
// install, uninstall and upgrade from each released version.
func Files() (map[string]string, error) {
	loaded, err := load()
	if err != nil {
		return nil, err
	}
	return files(loaded, append([]int{legacyVersion}, releases(released)...))
}

func files(loaded []migration, releases []int) (map[string]string, error) {
	newest := len(loaded)
	templates := map[string]string{
		"pgqueue-install.sql":                  "install.sql",
		"pgqueue-uninstall.sql":                "uninstall.sql",
		"pgqueue-prepare-upgrade.sql":          "prepare.sql",
		"pgqueue.control":                      "pgqueue.control",
		fmt.Sprintf("pgqueue--%d.sql", newest): "extension.sql",
	}
	files := map[string]string{}
	var err error
	for name, template := range templates {
		if files[name], err = renderScript(loaded, 0, template); err != nil {
			return nil, err
		}
	}
	for _, from := range releases {
		if from == newest {
			continue
		}
		if files[fmt.Sprintf("pgqueue-upgrade-%d.sql", from)], err = upgradeScript(loaded, from, "upgrade.sql"); err != nil {
			return nil, err
		}
		if files[fmt.Sprintf("pgqueue--%d--%d.sql", from, newest)], err = upgradeScript(loaded, from, "extension_update.sql"); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// releases returns the schema versions of the releases listed in released.txt.
func releases(text string) []int {
	var versions []int
	for line := range strings.Lines(text) {
		var version int
		if n, _ := fmt.Sscanf(line, releaseMark+" %d\n", &version); n == 1 {
			versions = append(versions, version)
		}
	}
	return versions
}

// releaseMark is the first word of a line such as "release 13" in released.txt. Such a line comes after the list of a release's migration
// files, and its number is that release's schema version.
const releaseMark = "release"

// functionNames returns the names of all SQL functions, sorted and separated by commas. The upgrade barrier protects only the functions in
// this list, so the names come from the text that installs them, and a definition that cannot be parsed is an error.
var functionNames = sync.OnceValues(func() (string, error) {
	text, err := renderFunctions()
	if err != nil {
		return "", fmt.Errorf("list functions: %w", err)
	}
	return namesIn(text)
})

var definition = regexp.MustCompile(`^create or replace (?:function|procedure) pgqueue\.(\w+)\(`)

func namesIn(text string) (string, error) {
	var names []string
	for line := range strings.Lines(text) {
		if len(line) < len("create ") || !strings.EqualFold(line[:len("create ")], "create ") {
			continue
		}
		found := definition.FindStringSubmatch(line)
		if found == nil {
			return "", fmt.Errorf("list functions: %q does not begin with \"create or replace function pgqueue.NAME(\"", line)
		}
		names = append(names, found[1])
	}
	slices.Sort(names)
	return strings.Join(names, ","), nil
}
