//go:build unix

package documents_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

const (
	// maxNotRun is the maximum number of code blocks that may be marked no-run, across all documentation pages.
	maxNotRun = 5

	markNotRun     = "no-run"     // "```sh no-run: REASON" is never run.
	markCI         = "ci"         // "```sh ci: REASON" needs more than Go and PostgreSQL. It runs only if documentsEnv is set, as in .ci/docs.
	markBackground = "background" // "```sh background" keeps running until the next background block or the end of the page.

	documentsEnv = "PGQUEUE_TEST_DOCUMENTS"

	// emptyDatabase is a marker for pages that install the schema themselves. The blocks after it run in a new database without the schema.
	emptyDatabase = "<!-- in an empty database -->"

	// setupCommentPrefix begins an HTML comment that contains setup SQL. The test runs that SQL, but the rendered page does not show it.
	setupCommentPrefix = "<!-- beforehand\n"
)

// TestPages runs every sh block, sql block and complete Go program of each documentation page, in order, on a database in which pgqueue is
// installed. CONTRIBUTING.md describes the conventions for these blocks.
func TestPages(t *testing.T) {
	slow.Test(t)
	notRun := 0
	for _, path := range markdownFiles(t) {
		if !runnable(path) {
			continue
		}
		d := readDocument(t, path)
		for _, b := range d.blocks {
			if b.mark == markNotRun {
				notRun++
			}
		}
		t.Run(path, func(t *testing.T) {
			if path != "README.md" {
				slow.Long(t)
			}
			d.run(t)
		})
	}
	if notRun > maxNotRun {
		t.Errorf("%d blocks are marked %s, at most %d may be: rewrite one so that it runs", notRun, markNotRun, maxNotRun)
	}
}

// runnable reports whether TestPages runs the blocks of the page at path. It excludes docs/sql.md, whose examples TestDocumentsSQL runs.
func runnable(path string) bool {
	folder := filepath.ToSlash(filepath.Dir(path))
	return folder == "." && path != "CHANGELOG.md" || folder == "docs" && path != "docs/sql.md" || folder == "examples" || strings.HasPrefix(folder, "examples/")
}

// run runs a page's blocks in order.
func (d document) run(t *testing.T) {
	r := reader{page: d.path}
	defer func() {
		if r.shell != nil && !t.Failed() {
			r.do(t, block{line: 1, language: "sh", text: checkBackgroundAlive})
		}
	}()
	var printed string
	for _, b := range d.blocks {
		switch {
		case b.mark == emptyDatabase:
			r = reader{page: d.path, site: newSite(t, pgtest.Empty(t))}
		case b.language == "output":
			if !matches(b.text, printed) {
				t.Errorf("%s:%d: the command above prints something else:\n%s", d.path, b.line, printed)
			}
		case !b.isRunnable():
			if b.mark != "" {
				t.Fatalf("%s:%d: a block in %q is not run, so it needs no mark %q", d.path, b.line, b.language, b.mark)
			}
		case b.mark == markNotRun || b.mark == markCI:
			if b.reason == "" {
				t.Fatalf("%s:%d: say why: ```%s %s: the reason", d.path, b.line, b.language, b.mark)
			}
			if b.mark == markCI && os.Getenv(documentsEnv) != "" {
				printed = r.do(t, b)
			}
		case b.mark == "" || b.mark == markBackground && b.language == "sh":
			printed = r.do(t, b)
		default:
			t.Fatalf("%s:%d: there is no mark %q, only %s, %s and, for sh, %s", d.path, b.line, b.mark, markNotRun, markCI, markBackground)
		}
	}
}

// isRunnable reports whether b is a shell script, SQL or a complete Go program. A block that contains "go test ./..." is excluded,
// because it would run this test recursively. CI runs those tests separately.
func (b block) isRunnable() bool {
	if strings.Contains(b.text, "go test ./...") {
		return false
	}
	return b.language == "sh" || b.language == "sql" || b.language == "go" && strings.HasPrefix(b.text, "package ")
}

// matches reports whether printed matches want, the output shown on the page. In want, … matches any text.
func matches(want, printed string) bool {
	normalize := func(text string) string {
		return strings.TrimSpace(regexp.MustCompile(`(?m)[ \t]+$`).ReplaceAllString(text, ""))
	}
	pattern := strings.ReplaceAll(regexp.QuoteMeta(normalize(want)), "…", "(?s:.*)")
	return regexp.MustCompile("^" + pattern + "$").MatchString(normalize(printed))
}

// reader simulates a user who runs the blocks of a page in a shell and in psql. Both are started when the first block runs.
type reader struct {
	page       string
	site       *site
	shell, sql *terminal
}

func (r *reader) do(t *testing.T, b block) string {
	t.Helper()
	if r.site == nil {
		r.site = newSite(t, pgtest.New(t))
	}
	if r.shell == nil {
		r.shell, r.sql = r.site.shell(t), r.site.sql(t)
	}
	terminal, typed := r.shell, b
	switch {
	case b.language == "sql":
		terminal = r.sql
	case b.language == "go":
		typed.text = r.site.program(t, b)
	case b.mark == markBackground:
		typed.text = fmt.Sprintf(inBackground, b.text)
	default:
		typed.text = ownDatabase.ReplaceAllString(b.text, ":")
	}
	printed, err := terminal.run(r.page, typed)
	if err != nil {
		t.Fatalf("%s:%d: the reader runs\n\n%s\nand %v:\n\n%s", r.page, b.line, b.text, err, printed)
	}
	r.site.dropRolesOnCleanup(t, b.text)
	return printed
}

// ownDatabase matches a page's command that sets DATABASE_URL. The command is skipped, so that the page uses the test's database.
var ownDatabase = regexp.MustCompile(`(?m)^export DATABASE_URL=.*$`)

// inBackground is a shell script that starts the command %s in the background and waits for its first output. The command is killed when
// the shell exits or the next background command starts.
const inBackground = `stop() { [ -z "$background" ] || { kill -- "-$background" && wait "$background"; } 2>/dev/null || true; }
trap stop EXIT
stop
set -m
log=$(mktemp)
{ %s
} >"$log" 2>&1 &
background=$!
set +m
until [ -s "$log" ] || ! kill -0 $background 2>/dev/null; do sleep 0.05; done
cat "$log"
` + checkBackgroundAlive

// checkBackgroundAlive is a shell command that fails if the command started by inBackground has exited.
const checkBackgroundAlive = `[ -z "$background" ] || kill -0 "$background" 2>/dev/null || { echo "the command in the background has ended"; exit 1; }
`
