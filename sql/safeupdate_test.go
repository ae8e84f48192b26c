package sql

import (
	"regexp"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// Some hosted services load the module pg-safeupdate, which rejects an UPDATE or DELETE without WHERE. These tests do not need it.

var (
	lineComment    = regexp.MustCompile(`--.*`)
	updateOrDelete = regexp.MustCompile(`(?i)\b(delete\s+from|update\s+(only\s+)?[\w.%$]+(\s+(as\s+)?\w+)?\s+set)\b`)
	clauseToken    = regexp.MustCompile(`(?i)[();]|\bwhere\b`)
)

// hasWhere reports whether the statement with which text begins has a WHERE of its own, outside its subqueries.
func hasWhere(text string) bool {
	for depth := 0; depth >= 0; {
		at := clauseToken.FindStringIndex(text)
		if at == nil || text[at[0]] == ';' {
			return false
		}
		switch token := text[at[0]]; {
		case token == '(':
			depth++
		case token == ')':
			depth--
		case depth == 0:
			return true
		}
		text = text[at[1]:]
	}
	return false
}

// The two scripts contain all migrations, functions and repairs, and the statements that write the version.
func TestEveryUpdateAndDeleteHasWhere(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{"install": must(t)(Script()), "upgrade": must(t)(UpgradeScript(1))} {
		script = lineComment.ReplaceAllString(script, "")
		statements := updateOrDelete.FindAllStringIndex(script, -1)
		if len(statements) < 100 {
			t.Errorf("found only %d updates and deletes in the %s script", len(statements), name)
		}
		for _, at := range statements {
			if !hasWhere(script[at[0]:]) {
				t.Errorf("a statement of the %s script has no WHERE: %.100s", name, script[at[0]:])
			}
		}
	}
}

// The statement with which tern records a version is in no script. A trigger stands in for the module.
func TestMigrateRecordsVersionWithWhere(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	conn, loaded := newDatabase(t).connect(t), mustLoad(t)
	mustMigrate(t, conn, loaded[:4])
	execute(t, conn, `
		create function pg_temp.require_where() returns trigger language plpgsql as $$
		begin
			if current_query() !~ 'where' then
				raise exception 'no WHERE in: %', current_query();
			end if;
			return null;
		end $$`)
	loaded[4].text += "create trigger require_where after update on " + VersionTable + " execute function pg_temp.require_where();"
	mustMigrate(t, conn, loaded[:5])
}

// The tern CLI's statement cannot be changed, so the first file fails with the remedy. A setting that is on stands in for the module's.
func TestTernNamesRemedyForSafeupdate(t *testing.T) {
	t.Parallel()
	files, err := ternFiles(mustLoad(t)[:1])
	if err != nil {
		t.Fatal(err)
	}
	conn := newDatabase(t).connect(t)
	_, err = conn.Exec(t.Context(), strings.Replace(files["001_types.sql"], "s.name = 'safeupdate.enabled'", "s.name = 'enable_sort'", 1))
	if err == nil || !strings.Contains(err.Error(), "pg-safeupdate") || !strings.Contains(err.Error(), "pgqueue migrate") {
		t.Errorf("got %v, want the cause and the remedy", err)
	}
}
