package sql

import (
	_ "embed" // for shapes.txt
	"errors"
	"fmt"
	"strings"
)

// plan describes the transaction that takes the schema from one version (the field from, 0 if it is not installed) to the newest. Migrate,
// the psql scripts, the extension and the tern files all get their SQL from it.
type plan struct {
	loaded []migration
	from   int
	// online means that the caller does two jobs after the commit: running the index builds and data repairs in after/, and dropping the
	// objects that the upgrade has replaced ("retired" objects). If it is false, both jobs are part of the transaction.
	online bool
}

// begin returns the SQL that must run before the first pending migration.
func (p plan) begin() (string, error) {
	var t text
	if p.from > 0 {
		t.render(script{From: p.from}, "check upgrade", "close barrier")
	}
	t.render(script{Version: p.from}, "write version")
	return t.String(), t.err
}

// migration returns the statements that take the schema from version i to i+1.
func (p plan) migration(i int) (string, error) {
	m, upgrade, newest := p.loaded[i], p.from > 0, i == len(p.loaded)-1
	data := script{Version: len(p.loaded), After: afterSteps(p.loaded)}
	source := strings.TrimPrefix(m.text, migrationPrelude)

	var t text
	if upgrade {
		t.renderIfDefined("before " + m.name)
	}
	if upgrade && m.functions != "" {
		functions, err := replaceFunctions(p.loaded)
		if err != nil {
			return "", err
		}
		head, tail, _ := strings.Cut(source, m.functions)
		t.WriteString(head + functions)
		source = tail
	}
	t.WriteString(source + "\n")
	if upgrade {
		t.renderIfDefined("after " + m.name)
	}
	t.render(script{After: m.after}, "record steps")
	if newest {
		t.render(data, "set version", "define steps")
	}
	if newest && !p.online {
		t.render(data, "run steps")
	}
	if newest && !p.online && upgrade {
		t.render(data, "drop retired", "show notes")
	}
	return t.String(), t.err
}

// replaceFunctions returns the SQL that replaces the installed functions with those of the newest migration.
func replaceFunctions(loaded []migration) (string, error) {
	var t text
	data, functions := script{After: afterSteps(loaded)}, loaded[len(loaded)-1].functions
	data.Signatures, t.err = signatures(functions)
	t.render(data, "remove functions")
	t.WriteString(functions)
	t.render(data, "retire objects")
	return t.String(), t.err
}

// script renders the named template around the SQL of the pending migrations. The parameter "to" is the last schema version to include.
func (p plan) script(name string, to int) (string, error) {
	statements, err := p.begin()
	if err != nil {
		return "", err
	}
	for i := p.from; i < to; i++ {
		migration, err := p.migration(i)
		if err != nil {
			return "", err
		}
		statements += fmt.Sprintf("\n-- %s\n\n%s", p.loaded[i].name, migration)
	}
	return script{Version: len(p.loaded), From: p.from, Migrations: statements}.render(name)
}

// text collects rendered templates and their errors.
type text struct {
	strings.Builder
	err error
}

func (t *text) render(data script, names ...string) {
	for _, name := range names {
		rendered, err := data.render(name)
		t.WriteString(rendered)
		t.err = errors.Join(t.err, err)
	}
}

func (t *text) renderIfDefined(name string) {
	if scripts.Lookup(name) != nil {
		t.render(script{}, name)
	}
}

//go:embed shapes.txt
var shapes string

// shape returns the checksums that shapes.txt records for a schema version's tables and types, or "" if that version is unreleased.
func shape(version any) string {
	for line := range strings.Lines(shapes) {
		if checksums, ok := strings.CutPrefix(line, fmt.Sprint(version)+" "); ok {
			return strings.TrimSpace(checksums)
		}
	}
	return ""
}
