//go:build unix

package documents_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

const (
	markRunBy      = "run-by"     // "```sh run-by: PATH" is left to that test or script. See TestEveryBlockIsRun.
	markFile       = "file"       // "```go file: NAME" is saved in the shell's working directory.
	markCI         = "ci"         // "```sh ci: REASON" needs more than Go and PostgreSQL. It runs only if documentsEnv is set, as in .ci/docs.
	markBackground = "background" // "```sh background" keeps running until the next background block or the end of the page.

	documentsEnv = "PGQUEUE_TEST_DOCUMENTS"

	// emptyDatabase is a marker for pages that install the schema themselves. The blocks after it run in a new database without the schema.
	emptyDatabase = "<!-- in an empty database -->"

	// restNeedsCI is a marker that follows a block with markCI. Where that block does not run, the page ends here.
	restNeedsCI = "<!-- the rest needs that block -->"

	// needsDatabase sets DATABASE_URL for the commands after it, on a page whose reader already has a database.
	needsDatabase = "<!-- with DATABASE_URL -->"

	// setupCommentPrefix begins an HTML comment that contains setup SQL. The test runs that SQL, but the rendered page does not show it.
	setupCommentPrefix = "<!-- beforehand\n"
)

// TestPages runs every sh block, sql block and complete Go program of each documentation page, in order, in the environment that the page
// describes. CONTRIBUTING.md describes the conventions for these blocks.
func TestPages(t *testing.T) {
	slow.Test(t)
	for _, path := range markdownFiles(t) {
		if !runnable(path) {
			continue
		}
		d := readDocument(t, path)
		t.Run(path, func(t *testing.T) {
			if path != "README.md" {
				slow.Long(t)
			}
			runPages(t, d)
		})
	}
	t.Run("tutorials", runTutorialsAfterQuickstart)
}

// runTutorialsAfterQuickstart runs both tutorials in the database of a reader who has followed the quickstart up to its Go program.
func runTutorialsAfterQuickstart(t *testing.T) {
	slow.Long(t)
	start := readDocument(t, "docs/start.md")
	// The reader uses their own database, because the tutorial's background command would stop the development server.
	export := slices.IndexFunc(start.blocks, func(b block) bool { return exportURL.MatchString(b.text) })
	program := slices.IndexFunc(start.blocks, func(b block) bool { return b.language == "go" })
	start.blocks = append([]block{{mark: needsDatabase}}, start.blocks[export+1:program]...)
	pages := []document{start}
	for _, path := range []string{"docs/clients/plain-sql.md", "docs/clients/go-service.md"} {
		d := readDocument(t, path)
		d.blocks = slices.DeleteFunc(d.blocks, func(b block) bool { return b.mark == emptyDatabase })
		pages = append(pages, d)
	}
	runPages(t, pages...)
}

// runnable reports whether TestPages runs the blocks of the page at path. It excludes docs/reference/sql.md, whose examples TestDocumentsSQL runs.
func runnable(path string) bool {
	top, _, nested := strings.Cut(path, "/")
	return !nested && path != "CHANGELOG.md" || top == "docs" && path != "docs/reference/sql.md" || top == "examples"
}

// runPages runs the pages one after another, in the same terminals.
func runPages(t *testing.T, pages ...document) {
	var r reader
	defer r.closeTerminals()
	defer func() {
		if r.shell != nil && !t.Failed() {
			r.do(t, block{line: 1, language: "sh", text: checkBackgroundAlive})
		}
	}()
	for _, d := range pages {
		r.follow(t, d)
	}
}

// follow runs a page's blocks in order.
func (r *reader) follow(t *testing.T, d document) {
	r.page = d.path
	var printed string
	for _, b := range d.blocks {
		switch {
		case b.mark == emptyDatabase:
			r.closeTerminals()
			r.db = pgtest.Empty(t)
		case b.mark == needsDatabase:
			r.toldToSetURL = true
		case b.mark == restNeedsCI:
			if os.Getenv(documentsEnv) == "" {
				return
			}
		case b.mark == markRunBy:
		case b.mark == markFile:
			r.do(t, block{line: b.line, language: "sh", text: "printf %s " + shellQuote(b.text) + " >" + shellQuote(b.reason)})
		case b.language == "output":
			if !matches(b.text, printed) {
				t.Errorf("%s:%d: the command above prints something else:\n%s", d.path, b.line, printed)
			}
		case !b.isRunnable():
			if b.mark != "" {
				t.Fatalf("%s:%d: a block in %q is not run, so it needs no mark %q", d.path, b.line, b.language, b.mark)
			}
		case b.mark == markCI:
			if b.reason == "" {
				t.Fatalf("%s:%d: say why: ```%s %s: the reason", d.path, b.line, b.language, b.mark)
			}
			if os.Getenv(documentsEnv) != "" {
				printed = r.do(t, b)
			}
		case b.mark == "" || b.mark == markBackground && b.language == "sh":
			printed = r.do(t, b)
		default:
			t.Fatalf("%s:%d: there is no mark %q, only %s, %s, %s and, for sh, %s", d.path, b.line, b.mark, markRunBy, markFile, markCI, markBackground)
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

// reader simulates a user who runs the blocks of a page in a shell and in psql. Each is started when a block first needs it.
type reader struct {
	page         string
	site         *site
	db           *pgtest.DB // the reader's own database; nil until it is needed
	toldToSetURL bool       // whether the page has said needsDatabase
	shell, sql   *terminal
}

func (r *reader) do(t *testing.T, b block) string {
	t.Helper()
	if r.site == nil {
		r.site = newSite(t)
	}
	if b.language == "sql" {
		if r.sql == nil {
			r.sql = r.site.sql(t, r.sessionURL(t, b))
		}
		return r.enter(t, r.sql, b, b.text)
	}
	if r.shell == nil {
		r.shell = r.site.shell(t)
	}
	if r.toldToSetURL && r.shellURL(t, b) == "" {
		r.enter(t, r.shell, b, r.exportOwnURL(t))
	}
	switch {
	case b.language == "go":
		return r.enter(t, r.shell, b, r.site.program(t, b))
	case b.mark == markBackground:
		return r.enter(t, r.shell, b, fmt.Sprintf(inBackground, b.text))
	}
	return r.enter(t, r.shell, b, exportURL.ReplaceAllStringFunc(b.text, func(line string) string {
		if strings.Contains(line, "…") {
			return pastePrintedExport
		}
		return r.exportOwnURL(t)
	}))
}

// enter runs text in the terminal on behalf of block b, and returns what it prints.
func (r *reader) enter(t *testing.T, term *terminal, b block, text string) string {
	t.Helper()
	printed, err := term.run(r.page, block{line: b.line, text: text})
	if err != nil {
		t.Fatalf("%s:%d: the reader runs\n\n%s\nand %v:\n\n%s", r.page, b.line, b.text, err, printed)
	}
	if r.db != nil {
		r.site.dropRolesOnCleanup(t, r.db.URL(), text)
	}
	return printed
}

// closeTerminals ends the shell and psql. It must be called before the test's cleanup drops the database that they use.
func (r *reader) closeTerminals() {
	for _, term := range []*terminal{r.shell, r.sql} {
		if term != nil {
			term.close()
		}
	}
	r.shell, r.sql = nil, nil
}

// ownURL returns the URL of the reader's own database. Unless the page has asked for an empty one, pgqueue is installed in it.
func (r *reader) ownURL(t *testing.T) string {
	t.Helper()
	if r.db == nil {
		r.db = pgtest.New(t)
	}
	return r.db.URL()
}

func (r *reader) exportOwnURL(t *testing.T) string {
	t.Helper()
	return "export DATABASE_URL=" + shellQuote(r.ownURL(t))
}

// shellURL returns the value of DATABASE_URL in the reader's shell.
func (r *reader) shellURL(t *testing.T, b block) string {
	t.Helper()
	return r.enter(t, r.shell, b, `printf %s "$DATABASE_URL"`)
}

// sessionURL returns the URL to which the reader connects psql for b, the first SQL block. If commands came before it, the SQL must reach
// their database, which the reader can do only through DATABASE_URL.
func (r *reader) sessionURL(t *testing.T, b block) string {
	t.Helper()
	if r.shell == nil {
		return r.ownURL(t)
	}
	if url := r.shellURL(t, b); url != "" {
		return url
	}
	if !r.toldToSetURL {
		t.Fatalf("%s:%d: psql cannot reach the database of the commands above: export DATABASE_URL, or add %q",
			r.page, b.line, needsDatabase)
	}
	return r.ownURL(t)
}

// exportURL matches a page's command that sets DATABASE_URL. The reader replaces the URL with that of their own database or, if the page
// abbreviates it with …, with the one that the command in the background has printed.
var exportURL = regexp.MustCompile(`(?m)^export DATABASE_URL=.*$`)

// pastePrintedExport is a shell command that waits until the command started by inBackground prints an export of DATABASE_URL, and runs it.
const pastePrintedExport = `until pasted=$(grep '^ *export DATABASE_URL=' "$log"); do kill -0 "$background"; sleep 0.05; done
eval "$pasted"`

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
