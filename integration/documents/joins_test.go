//go:build unix

package documents_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// Functions that only read are volatile too if they use the clock, so their names tell them apart.
const writersQuery = `select array_agg(proname::text) from pg_proc
	where pronamespace = 'pgqueue'::regnamespace and provolatile = 'v' and proname !~ '^(count|explain|find|get|list|)_'`

var (
	notShipped = regexp.MustCompile(`^(bench|integration|tools)/|[_.]test\.|(tests|testdata)/`)
	publicCall = regexp.MustCompile(`pgqueue\.([a-z]\w*)\(`)
	sqlToken   = regexp.MustCompile("\\w+|[(),;`]|\n\n|\"\"\"|\"[,;\n]")
	// clauseEdges are the tokens that start or end a clause, a statement or the string that contains it.
	clauseEdges = append(strings.Fields("create select perform from where group order into gset gx ; ` \"\"\" \", \";"), "\n\n", "\"\n")
)

// allowedJoins has the start of a call that a file may join.
var allowedJoins = map[string]string{
	"docs/clients/plain-sql.md":                   "pgqueue.enqueue(…)",              // the warning itself
	"clients/python/worker/django/actions.py":     "pgqueue.run_now(g.ids",           // one row, and no filter
	"functions/base/common/_search_statement.sql": "pgqueue.change_tasks(f.task_ids", // likewise
}

// TestNoWriterIsJoined: in pages, examples, comments, remedies and clients, a public function that writes is never one of several items
// in a FROM clause, where the plan would decide which calls are made.
func TestNoWriterIsJoined(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	writers := value[[]string](t, pgtest.New(t).Conn(t), writersQuery)
	for _, path := range filesWith(t, ".md", ".sql", ".go", ".py", ".js", ".java", ".sh", ".html", ".yml", ".yaml") {
		if notShipped.MatchString(path) {
			continue
		}
		text := read(t, path)
		for _, m := range publicCall.FindAllStringSubmatchIndex(text, -1) {
			if allowed, found := allowedJoins[path]; found && strings.HasPrefix(text[m[0]:], allowed) {
				continue
			}
			if name := text[m[2]:m[3]]; slices.Contains(writers, name) && isJoined(text, m[0]) {
				t.Errorf("%s:%d: %s is joined: see \"Act on a query's rows\" in docs/clients/plain-sql.md",
					path, 1+strings.Count(text[:m[0]], "\n"), name)
			}
		}
	}
}

func TestIsJoined(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"select * from t, pgqueue.retry(t.id)":                                       true,
		"SELECT * FROM (SELECT id FROM t) t CROSS JOIN LATERAL pgqueue.retry(t.id)":  true,
		"select * from pgqueue.enqueue('a', '1') e join t on true":                   true,
		"select a, b from pgqueue.enqueue_many((select x from t, u)) group by a, b":  false,
		"select 1 from t; select t.id, pgqueue.retry(t.id) from t join u using (id)": false,
	} {
		if got := isJoined(text, strings.Index(text, "pgqueue.")); got != want {
			t.Errorf("%s: got %v", text, got)
		}
	}
}

// isJoined reports whether the call at that offset is in a FROM clause that has another item.
func isJoined(text string, at int) bool {
	const reach = 600 // bytes to read in each direction
	before := sqlToken.FindAllString(strings.ToLower(text[max(0, at-reach):at]), -1)
	slices.Reverse(before)
	edge, itemBefore := scanClause(before, ")", "(")
	if edge != "from" {
		return false
	}
	_, itemAfter := scanClause(sqlToken.FindAllString(strings.ToLower(text[at:min(len(text), at+reach)]), -1), "(", ")")
	return itemBefore || itemAfter
}

// scanClause returns the token that ends the clause, and whether a comma or join comes before it. It skips text in parentheses.
func scanClause(tokens []string, enter, leave string) (edge string, otherItem bool) {
	depth := 0
	for _, token := range tokens {
		switch {
		case token == enter:
			depth++
		case depth > 0 && token == leave:
			depth--
		case depth > 0:
		case token == leave || slices.Contains(clauseEdges, token):
			return token, otherItem
		case token == "," || token == "join":
			otherItem = true
		}
	}
	return "", otherItem
}
