package operate_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// cliDoctorRetention checks that the flag --retention of "pgqueue doctor" decides whether old tasks count as overdue for pruning.
func cliDoctorRetention(t *testing.T, bin string) {
	s, e := NewCLIEnv(t, bin)
	e.AddFinishedTasks(t, 1, pgqueue.Successful, 20*24*time.Hour)
	for retention, wantOK := range map[string]bool{"1d": false, "30d": true} {
		p := s.Start(t, "", "doctor", "--json", "--namespace", e.NS, "--retention", retention)
		p.Wait(t)
		severities := map[string]string{}
		for line := range strings.Lines(p.Stdout.String()) {
			var finding struct{ Check, Severity string }
			decode(t, line, &finding)
			severities[finding.Check] = finding.Severity
		}
		if got := severities["retention"]; got == "" || (got == "OK") != wantOK {
			t.Errorf("--retention %s: %v\n%s", retention, severities, &p.Stderr)
		}
	}
	s.Fails(t, 2, "", "must not be negative", "doctor", "--retention", "-1s")
}

// cliSQLExtension checks that pgqueue sql --extension, which calls sql.Extension, writes the same control file and extension scripts as
// pgqueue sql --files, and nothing else.
func cliSQLExtension(t *testing.T, bin string) {
	slow.Long(t)
	s, all, extension := CLIWithURL(bin, ""), t.TempDir(), t.TempDir()
	s.Run(t, "", "sql", "--files", all)
	scripts, err := filepath.Glob(filepath.Join(all, "pgqueue--*.sql"))
	if err != nil || len(scripts) == 0 {
		t.Fatalf("extension scripts: %q, %v", scripts, err)
	}
	printed, wantPrinted := s.Run(t, "", "sql", "--extension", extension), ""
	for _, original := range append(scripts, filepath.Join(all, "pgqueue.control")) {
		path := filepath.Join(extension, filepath.Base(original))
		wantPrinted += path + "\n"
		got, gotErr := os.ReadFile(path)
		want, wantErr := os.ReadFile(original)
		if err := errors.Join(gotErr, wantErr); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s differs from %s (%v)", path, original, err)
		}
	}
	if printed != wantPrinted {
		t.Errorf("output:\n%swant:\n%s", printed, wantPrinted)
	}
	s.Fails(t, 2, "", "--extension: expected a directory", "sql", "--extension", "")
}
