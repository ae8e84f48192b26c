package sql

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/tern/v2/migrate"

	"github.com/pgqueue/pgqueue/sql/internal/source"
)

// TernFiles returns the files that the tern CLI needs, keyed by file name: tern.conf and the migrations. The migrations install pgqueue
// into an empty pgqueue schema, or upgrade the schema of an earlier release. They run in one transaction.
func TernFiles() (map[string]string, error) {
	loaded, err := load()
	if err != nil {
		return nil, err
	}
	return ternFiles(loaded)
}

func ternFiles(loaded []migration) (map[string]string, error) {
	config, err := script{}.render("tern.conf")
	if err != nil {
		return nil, err
	}
	files := map[string]string{"tern.conf": config}
	for i, m := range loaded {
		// Render each file as a complete upgrade from the version before it, because tern can start at any of them.
		text, err := plan{loaded: loaded, from: i}.script("tern.sql", i+1)
		if err != nil {
			return nil, err
		}
		files[m.name] = strings.ReplaceAll(text, "{{", `{{"{{"}}`) // Escape "{{", because tern evaluates each migration as a Go template.
	}
	return files, nil
}

// apply runs the plan through tern's Migrator, inside tx.
func (p plan) apply(ctx context.Context, tx pgx.Tx) error {
	begin, err := p.begin()
	if err != nil {
		return err
	}
	migrations := make([]string, len(p.loaded))
	for i := range p.loaded {
		text, err := p.migration(i)
		if err != nil {
			return err
		}
		migrations[i] = block(text)
	}
	if _, err := tx.Exec(ctx, begin); err != nil {
		return err
	}
	replacements := maps.Clone(sessionStatements)
	replacements[recordVersion] = recordVersion + " where true"
	return withTern(ctx, tx, replacements, func(m *migrate.Migrator) error {
		for i, text := range migrations {
			m.AppendMigration(p.loaded[i].name, text, "")
		}
		return p.explain(m.Migrate(ctx))
	})
}

// block wraps statements in a DO block, so that they take one round trip. Citus also needs the block: for a top-level ALTER TABLE, it
// forwards the whole query string to its nodes, including the other statements.
func block(statements string) string {
	return "do $migration$ begin " + migrationPrelude + statements + "\nend $migration$"
}

// createVersionTable creates VersionTable at version 0, unless it exists. tern does that as a side effect of constructing a Migrator.
func createVersionTable(ctx context.Context, tx pgx.Tx) error {
	return withTern(ctx, tx, sessionStatements, func(*migrate.Migrator) error { return nil })
}

// sessionStatements maps each statement by which tern affects the caller's session to a replacement that does nothing. tern has no options
// to turn these statements off. Its advisory lock would conflict with the application's own tern migrations, which use the same key, and
// would outlive a failed transaction. "reset all" would discard the caller's settings.
var sessionStatements = map[string]string{
	"select pg_advisory_lock($1)":   "select $1::pg_catalog.int8",
	"select pg_advisory_unlock($1)": "select $1::pg_catalog.int8",
	"reset all":                     "select",
}

// recordVersion is the statement that tern runs after each migration. The module pg-safeupdate rejects it, because it has no WHERE.
const recordVersion = "update " + VersionTable + " set version=$1"

// withTern calls f with a Migrator that works inside tx. It replaces each of tern's statements in replacements by preparing the statement's
// replacement, with the original SQL text as the prepared statement's name. When a query string matches the name of a prepared statement,
// pgx runs that statement instead.
func withTern(ctx context.Context, tx pgx.Tx, replacements map[string]string, f func(m *migrate.Migrator) error) (err error) {
	conn := tx.Conn()
	for name, replacement := range replacements {
		if _, err := conn.Prepare(ctx, name, replacement); err != nil {
			return fmt.Errorf("prepare tern: %w", err)
		}
		defer func() {
			if !conn.IsClosed() {
				err = errors.Join(err, conn.Deallocate(context.WithoutCancel(ctx), name))
			}
		}()
	}
	m, err := migrate.NewMigratorEx(ctx, conn, VersionTable, &migrate.MigratorOptions{DisableTx: true})
	if err != nil {
		return fmt.Errorf("create %s: %w", VersionTable, err)
	}
	return f(m)
}

// blockLine extracts, from the context of a PostgreSQL error, the line number within the outermost DO block.
var blockLine = regexp.MustCompile(`inline_code_block line (\d+)[^\n]*$`)

// explain adds the source and text of the failing line of SQL to a migration's error. It returns err unchanged if the line is unknown.
func (p plan) explain(err error) error {
	var failed migrate.MigrationPgError
	if !errors.As(err, &failed) {
		return err
	}
	number := source.LineNumber(failed.Sql, failed.Position)
	if match := blockLine.FindStringSubmatch(failed.Where); number == 0 && match != nil {
		number, _ = strconv.Atoi(match[1]) // If the number is out of range, the check below rejects it.
	}
	lines := strings.Split(failed.Sql, "\n")
	if number < 1 || number > len(lines) {
		return err
	}
	m := p.loaded[slices.IndexFunc(p.loaded, func(m migration) bool { return m.name == failed.MigrationName })]
	line, text := lines[number-1], strings.TrimPrefix(m.text, migrationPrelude)
	if m.functions != "" {
		if where := m.locateInFunctions(failed.Sql, lines[:number]); where != nil {
			return errors.Join(err, where)
		}
		text, _, _ = strings.Cut(text, m.functions)
	}
	if reached := linesReached(failed.Sql, number, text); reached != nil {
		return fmt.Errorf("%w\nat line %d of %s: %s", err, len(reached), m.name, line)
	}
	return fmt.Errorf("%w\nat: %s", err, line)
}

// linesReached returns the lines of part, up to the one that has this number in whole. It returns nil if that line is outside part.
func linesReached(whole string, number int, part string) []string {
	before, _, found := strings.Cut(whole, part)
	lines, count := slices.Collect(strings.Lines(part)), number-strings.Count(before, "\n")
	if !found || count < 1 || count > len(lines) {
		return nil
	}
	return lines[:count]
}

// locateInFunctions names the file of functions/ that caused an error in the last of lines, with which whole begins. It returns nil if the
// cause is outside the functions.
func (m migration) locateInFunctions(whole string, lines []string) error {
	line, start := lines[len(lines)-1], strings.Index(whole, m.functions)
	offset := len(strings.Join(lines, "\n")) - len(line) - start
	if m.functionFiles == nil || start < 0 || offset < 0 {
		return nil
	}
	parts, err := source.Render(m.functionFiles)
	if err != nil {
		return err
	}
	return source.Locate(parts, offset, line)
}
