package integration_test

import (
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// TestExampleDjango runs the commands that examples/README.md lists for examples/django.
func TestExampleDjango(t *testing.T) {
	needLanguages(t)
	t.Parallel()
	s := newExampleEnv(t, "")
	s.Environ = append(s.Environ, "PYTHONPATH="+linkPythonPackage(t))
	const program = " examples/django/manage.py "
	manage := func(arguments string) string {
		t.Helper()
		WantInOutput(t, readText(t, "../examples/README.md"), "\npython"+program+arguments+"\n")
		return s.succeeds(t, "PYTHON"+program+arguments)
	}

	manage("migrate")
	s.succeeds(t, "PYTHON"+program+"makemigrations --check newsletter")
	if first, second := manage("subscribe ada@example.com"), manage("subscribe ada@example.com"); first != second {
		t.Errorf("one subscriber has the tasks %q and %q", first, second)
	}
	if out := manage("pgqueue_worker --drain"); strings.Count(out, "To: ada@example.com") != 1 {
		t.Errorf("want one mail:\n%s", out)
	}
	if n := s.rows(t, "public.newsletter_subscriber where welcomed"); n != 1 {
		t.Errorf("%d subscribers are welcomed, want 1", n)
	}
	WantInOutput(t, manage("test newsletter"), "Found 3 test(s)")
}
