package integration_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

var (
	sqlComment     = regexp.MustCompile(`--[^\n]*`)
	sqlLiteral     = regexp.MustCompile(`'(?:[^']|'')*'`)
	statementEnd   = regexp.MustCompile(`;|\b(?:then|loop|begin)\b|\belse\s*\n`)
	functionCalled = regexp.MustCompile(`\bpgqueue\.(\w+)\(`)
)

// mixedStatements finds statements that read or write a table and also call a function that does, or one that reads the clock.
func mixedStatements(t *testing.T, db gen.DB) (found []string) {
	t.Helper()
	rows, err := db.Query(t.Context(), "select p.proname::text as name, p.prosrc as source from pg_proc p where p.pronamespace = 'pgqueue'::regnamespace")
	if err != nil {
		t.Fatal(err)
	}
	type function struct{ Name, Source string }
	functions, err := pgx.CollectRows(rows, pgx.RowToStructByName[function])
	if err != nil {
		t.Fatal(err)
	}
	tables := value[string](t, db, `
		select string_agg(c.relname, '|') from pg_class c join pg_attribute a on a.attrelid = c.oid and a.attname = 'namespace'
		where c.relnamespace = 'pgqueue'::regnamespace and c.relkind in ('r', 'p', 'v')`)
	table := regexp.MustCompile(`\b(?:from|join|into|update|using)\s+pgqueue\.(?:` + tables + `)\b`)
	apart := map[string]bool{"_now": true, "_notify": true} // functions that need a statement of their own
	for i, f := range functions {
		functions[i].Source = sqlLiteral.ReplaceAllString(sqlComment.ReplaceAllString(f.Source, ""), "''")
		apart[f.Name] = apart[f.Name] || table.MatchString(functions[i].Source)
	}
	calls := func(source string) (names []string) {
		for _, call := range functionCalled.FindAllStringSubmatch(source, -1) {
			if apart[call[1]] {
				names = append(names, call[1])
			}
		}
		return names
	}
	for more := true; more; {
		more = false
		for _, f := range functions {
			if !apart[f.Name] && slices.ContainsFunc(calls(f.Source), func(name string) bool { return name != "_now" && name != "_notify" }) {
				apart[f.Name], more = true, true
			}
		}
	}
	for _, f := range functions {
		for _, statement := range statementEnd.Split(f.Source, -1) {
			if names := calls(statement); names != nil && table.MatchString(statement) {
				found = append(found, f.Name+" calls "+strings.Join(names, ", ")+" in: "+strings.Join(strings.Fields(statement), " "))
			}
		}
	}
	return found
}

// N2: Citus sends a statement that names a table to the node that has the rows. A function that also names a table cannot run there, and
// the node has a different clock. So a statement either names tables or calls functions that do. SQL functions cost nothing extra, because
// the server inlines them.
func TestN2_StatementContract(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for _, found := range mixedStatements(t, e.pool) {
		t.Error(found)
	}
	exec(t, e.pool, `create function pgqueue._careless() returns bigint language sql
		as 'select count(*) from pgqueue.task t cross join lateral pgqueue._retention(t.namespace, t.status, t.name, t.queue)'`)
	if found := mixedStatements(t, e.pool); len(found) != 1 {
		t.Errorf("a breach is not found: %q", found)
	}
}
