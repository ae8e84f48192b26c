//go:build unix

package documents_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

const (
	// mostNotRun limits the blocks that are marked no-run, across all pages.
	mostNotRun = 5

	markNotRun     = "no-run"     // ```sh no-run: why no test can run it
	markCI         = "ci"         // ```sh ci: what it needs besides Go and PostgreSQL. Runs where documentsEnv is set, see .ci/docs
	markBackground = "background" // ```sh background: runs until the next such block, or the end of the page

	documentsEnv = "PGQUEUE_TEST_DOCUMENTS"

	// emptyDatabase begins a page, or a part of it, that installs the schema itself.
	emptyDatabase = "<!-- in an empty database -->"

	// beforehand begins an HTML comment with hidden setup SQL.
	beforehand = "<!-- beforehand\n"
)

// TestPages runs every sh block, sql block and complete Go program of each page, in order, on a database with the schema. CONTRIBUTING.md
// describes the conventions.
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
			if path != "README.md" && slices.ContainsFunc(d.blocks, block.buildsGo) {
				slow.Long(t)
			}
			d.run(t)
		})
	}
	if notRun > mostNotRun {
		t.Errorf("%d blocks are marked %s, at most %d may be: rewrite one so that it runs", notRun, markNotRun, mostNotRun)
	}
}

// runnable reports whether a page is for users or contributors. The examples of docs/sql.md run when it is generated.
func runnable(path string) bool {
	folder := filepath.ToSlash(filepath.Dir(path))
	return folder == "." && path != "CHANGELOG.md" || folder == "docs" && path != "docs/sql.md" || folder == "examples" || strings.HasPrefix(folder, "examples/")
}

// run runs a page's blocks in order.
func (d document) run(t *testing.T) {
	r := reader{page: d.path}
	defer func() {
		if r.shell != nil && !t.Failed() {
			r.do(t, block{line: 1, language: "sh", text: stillThere})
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
		case !b.commands():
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

// commands reports whether a block is run. One that runs all tests would recurse, so CI stages cover it instead.
func (b block) commands() bool {
	if strings.Contains(b.text, "go test ./...") {
		return false
	}
	return b.language == "sh" || b.language == "sql" || b.language == "go" && strings.HasPrefix(b.text, "package ")
}

var goCommand = regexp.MustCompile(`\bgo (-C \S+ )?(run|build|install|test)\b`)

// buildsGo reports whether running a block links a Go program, which takes seconds.
func (b block) buildsGo() bool {
	return b.commands() && (b.language == "go" || goCommand.MatchString(b.text))
}

// matches compares an output with the page's expected output, in which … matches anything.
func matches(picture, printed string) bool {
	tidy := func(text string) string {
		return strings.TrimSpace(regexp.MustCompile(`(?m)[ \t]+$`).ReplaceAllString(text, ""))
	}
	pattern := strings.ReplaceAll(regexp.QuoteMeta(tidy(picture)), "…", "(?s:.*)")
	return regexp.MustCompile("^" + pattern + "$").MatchString(tidy(printed))
}

// reader goes through a page with a shell and psql, each opened when it is first needed.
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
	r.site.tidy(t, b.text)
	return printed
}

// ownDatabase matches the line where a reader sets the database, which the test has already done.
var ownDatabase = regexp.MustCompile(`(?m)^export DATABASE_URL=.*$`)

// inBackground starts a command and continues once it has printed something. The command ends with the shell, or when the next one starts.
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
` + stillThere

// stillThere fails if the background command has exited.
const stillThere = `[ -z "$background" ] || kill -0 "$background" 2>/dev/null || { echo "the command in the background has ended"; exit 1; }
`
