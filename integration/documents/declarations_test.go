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

var (
	sqlDeclaration = regexp.MustCompile(`(?s)select pgqueue\.declare_(task|scope)\(('[^']+').*?\);`)
	cliCapacity    = regexp.MustCompile(`(?m)^pgqueue scopes (\S+) --capacity (\d+)`)
)

// keysAndLimits lists what is declared. It omits the amounts of limits, which an example may change.
const keysAndLimits = `select array(
	select y.name || ' ' || s.setting
	from pgqueue.task_type y, unnest(y.resource_keys || array[
		'active key ' || coalesce(y.active_key_template, y.active_selector::text), 'window ' || y.window_length,
		'sequence ' || y.sequence_key, 'fairness ' || y.fairness_key, 'timeout ' || y.timeout, 'expiry ' || y.expires_after]) s (setting)
	where s.setting is not null
	union select key || ' capacity' from pgqueue.scope where capacity is not null
	union select key || ' rate' from pgqueue.scope where rate is not null)`

// TestNoExampleUndoesAnother runs the declarations of all pages on one database. It does so twice, so that each comes after every other.
func TestNoExampleUndoesAnother(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	run := func(statement string) {
		if _, err := conn.Exec(t.Context(), statement); err != nil {
			t.Fatalf("%s: %v", statement, err)
		}
	}
	type example struct{ page, statement string }
	var examples []example
	for _, page := range slices.DeleteFunc(markdownFiles(t), func(path string) bool { return !runnable(path) }) {
		for _, b := range readDocument(t, page).blocks {
			for _, m := range sqlDeclaration.FindAllStringSubmatch(b.text, -1) {
				examples = append(examples, example{page, m[0]})
				if m[1] == "task" && strings.HasPrefix(page, "docs/guide/") { // the reader adds a feature to a type that has a key
					run("select pgqueue.declare_task(" + m[2] + ", window_key_selector => '$.id', window_length => '1 day')")
				}
			}
			for _, m := range cliCapacity.FindAllStringSubmatch(b.text, -1) {
				examples = append(examples, example{page, "select pgqueue.declare_scope('" + m[1] + "', " + m[2] + ")"})
			}
		}
	}
	if len(examples) < 20 {
		t.Fatalf("found only %d declarations", len(examples))
	}
	for _, e := range slices.Concat(examples, examples) {
		before := value[[]string](t, conn, keysAndLimits)
		run(e.statement)
		after := value[[]string](t, conn, keysAndLimits)
		if undone := slices.DeleteFunc(before, func(s string) bool { return slices.Contains(after, s) }); len(undone) > 0 {
			t.Errorf("%s: %s undoes %q", e.page, e.statement, undone)
		}
	}
}
