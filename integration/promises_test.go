package integration_test

import (
	"os"
	osexec "os/exec"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

// A failed test prints the text of the guarantees whose numbers appear in its name or in a parent test's name. To check that, this test
// reruns itself in a child process, where it fails on purpose. The child uses the same PostgreSQL server.
func TestFailedTestPrintsItsGuarantees(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const failing = "PGQUEUE_TEST_FAILING"
	t.Run("A14_Case05", func(t *testing.T) {
		db := pgtest.New(t)
		if os.Getenv(failing) != "" {
			t.Run("part", func(t *testing.T) {
				pgtest.New(t)
				t.Fatal("on purpose")
			})
			return
		}
		again := osexec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestFailedTestPrintsItsGuarantees$")
		again.Env = append(os.Environ(), failing+"=yes", pgqueuetest.ServerEnv+"="+db.URL())
		output, err := again.CombinedOutput()
		for _, want := range []string{"on purpose", "broken: A14 ", "broken: Case05 "} {
			if err == nil || !strings.Contains(string(output), want) {
				t.Errorf("%v, want a failure with %q:\n%s", err, want, output)
			}
		}
		if strings.Contains(string(output), "broken: A1 ") {
			t.Errorf("a promise that the test does not name:\n%s", output)
		}
	})
}
