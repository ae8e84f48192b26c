package integration_test

import (
	"os"
	osexec "os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

// The pages with the numbered guarantees and cases that tests refer to.
const (
	guaranteesPage = "../docs/guarantees.md"
	casesPage      = "../docs/cases.md"
)

// numberedLine matches a guarantee or case in guaranteesPage or casesPage. It captures the entry's number and text, but not the links to
// tests that may follow the text.
var numberedLine = regexp.MustCompile(`(?m)^- \*\*(\w+)\*\* (.*?) *(?:\[[^ ]*_test\.go\]\(.*)?$`)

var number = regexp.MustCompile(`^([A-Z]|Case)\d+$`)

// numbers returns the guarantee and case numbers in a test's full name.
func numbers(name string) []string {
	parts := strings.FieldsFunc(name, func(r rune) bool { return r == '_' || r == '/' })
	return slices.DeleteFunc(parts, func(part string) bool { return !number.MatchString(part) })
}

// printGuarantees logs the text of the guarantees that a failed test covers.
func printGuarantees(t testing.TB) {
	named := numbers(strings.TrimPrefix(t.Name(), "Test"))
	for _, page := range []string{guaranteesPage, casesPage} {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Error(err)
		}
		for _, line := range numberedLine.FindAllStringSubmatch(string(text), -1) {
			if slices.Contains(named, line[1]) {
				t.Logf("broken: %s %s", line[1], line[2])
			}
		}
	}
}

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
