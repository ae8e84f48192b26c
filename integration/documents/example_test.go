//go:build unix

package documents_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/integration/pgtest"
)

// fixedValues is SQL that makes the output of examples deterministic. It makes IDs sequential and freezes the clock. An example can advance
// the clock by setting example.later to an interval.
const fixedValues = `
create sequence public.example_id;
create or replace function pgqueue._new_id(p_time timestamptz) returns uuid language sql volatile as $$
	select (lpad(to_hex((extract(epoch from p_time) * 1000)::bigint), 12, '0') || '70008000'
		|| lpad(to_hex(nextval('public.example_id')), 12, '0'))::uuid $$;
create or replace function pgqueue._now() returns timestamptz language sql volatile as $$
	select timestamptz '2026-01-05 09:00Z' + coalesce(nullif(current_setting('example.later', true), ''), '0')::interval $$;
`

const exampleSettings = `
set timezone = 'GMT';
select setval('public.example_id', 1, false);
\set SHOW_CONTEXT never
\pset footer off
`

// exampleBegins separates an example's hidden setup from the part that is shown.
const exampleBegins = "-- example\n"

var (
	psqlVariable = regexp.MustCompile(`\B:'?([a-z]\w*)'?`)
	// noise matches the psql output that is omitted from the page: trailing spaces, the file and line prefix of an error, and the excess
	// dashes of a long RECORD header.
	noise         = regexp.MustCompile(`(?m) +$|^psql:[^ ]+:\d+: |^(-\[ RECORD .{60})-*$`)
	expectedError = regexp.MustCompile(`-- .*\b[A-Z0-9]{5}\b`)
)

// examples runs the SQL examples in docs/sql/. They share one database and one psql session. psql exits on an error, so the example after
// an error starts a new session.
type examples struct {
	site *site
	url  string
	sql  *terminal
}

func newExamples(t *testing.T) *examples {
	t.Helper()
	e := &examples{site: newSite(t), url: pgtest.New(t).URL()}
	if out, err := e.site.script(t.Context(), e.url, fixedValues); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return e
}

// run executes text, the SQL example for the function f, and returns the example and its output as Markdown. The example runs in a
// transaction that is rolled back, so it leaves nothing behind, not even roles. If f is a procedure, it commits and cannot be rolled back,
// so its example runs in a new database instead.
func (e *examples) run(t *testing.T, f function, text string) string {
	t.Helper()
	begin, end := "begin;\n", "\nrollback;\n"
	if f.Procedure {
		e, begin, end = newExamples(t), "", ""
	}
	before, shown, found := strings.Cut(text, exampleBegins)
	if !found {
		before, shown = "", text
	}
	used := psqlVariable.FindAllStringSubmatch(shown, -1)
	var values strings.Builder
	for _, m := range used {
		fmt.Fprintf(&values, "\\echo %s\n", m[0])
	}
	if e.sql == nil {
		e.sql = e.site.sql(t, e.url, "-q")
	}
	script := "\\o /dev/null\n" + begin + exampleSettings + before + "\\o\n" + values.String() + shown + end
	output, err := e.sql.run(f.Name+".sql", block{line: 1, text: script})
	if err != nil {
		e.sql = nil
	}
	if wantErr := expectedError.MatchString(shown); wantErr != (err != nil) {
		t.Errorf("docs/sql/%s.sql: an example that ends with an error says so in a comment with the SQLSTATE, and no other does:\n%s", f.Name, output)
	}
	for _, m := range used {
		var value string
		value, output, _ = strings.Cut(output, "\n")
		shown = strings.Replace(shown, m[0], value, 1)
	}
	shown = "```sql\n" + strings.TrimSpace(shown) + "\n```\n"
	if output = strings.Trim(strings.ReplaceAll(noise.ReplaceAllString(output, "$1"), "\n\n\n", "\n\n"), "\n"); output != "" {
		shown += "\n```text\n" + output + "\n```\n"
	}
	return shown
}
