package integration_test

import (
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/integration/mutation"
)

// This test checks that the text that each mutation replaces still occurs exactly once in its function. Running the mutations would also
// detect an outdated one, but takes minutes.
func TestMutationsMatchFunctionSource(t *testing.T) {
	notOnCitus(t, "it rewrites the functions")
	t.Parallel()
	e := newEnv(t)
	for _, m := range mutation.All {
		for _, edit := range m.Edits {
			var text string
			err := e.pool.QueryRow(t.Context(), "select pg_get_functiondef(('pgqueue.' || $1::text)::regproc)", edit.Function).Scan(&text)
			if err != nil || strings.Count(text, edit.Old) != 1 {
				t.Errorf("%s: function %s must have %q once (%v)", m.Name, edit.Function, edit.Old, err)
			}
		}
	}
}
