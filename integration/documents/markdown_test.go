//go:build unix

package documents_test

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/text"
)

// document holds the code blocks, links and heading anchors of a Markdown page.
type document struct {
	path    string // relative to the repository's root
	blocks  []block
	links   []link
	anchors map[string]bool
}

// block is a fenced code block. The text after the opening fence gives its language, optionally followed by a mark (such as markNotRun) and
// a reason: "sh no-run: needs a cloud account". The markers emptyDatabase and needsDatabase are blocks that have only a mark.
type block struct {
	line                         int // the page's line number at which text starts
	language, mark, reason, text string
}

type link struct {
	line   int
	target string
}

func readDocument(t *testing.T, path string) document {
	t.Helper()
	source := []byte(read(t, path))
	d := document{path: path, anchors: map[string]bool{}}
	lineOf := func(at int) int { return 1 + bytes.Count(source[:at], []byte("\n")) }
	line := 1 // the first line of the current Markdown block, used to locate its links
	err := ast.Walk(goldmark.DefaultParser().Parse(text.NewReader(source)), func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		if n.Type() == ast.TypeBlock && n.Lines().Len() > 0 {
			line = lineOf(n.Lines().At(0).Start)
		}
		switch n := n.(type) {
		case *ast.FencedCodeBlock:
			b := block{line: line, text: string(n.Lines().Value(source))}
			if n.Info != nil {
				info, reason, _ := strings.Cut(string(n.Info.Value(source)), ":")
				b.language, b.mark, _ = strings.Cut(strings.TrimSpace(info), " ")
				b.reason = strings.TrimSpace(reason)
			}
			d.blocks = append(d.blocks, b)
		case *ast.HTMLBlock:
			comment := string(n.Lines().Value(source))
			if strings.TrimSpace(comment) == emptyDatabase {
				d.blocks = append(d.blocks, block{line: line, mark: emptyDatabase})
			} else if hidden, found := strings.CutPrefix(comment, setupCommentPrefix); found {
				d.blocks = append(d.blocks, block{line: line + 1, language: "sql", text: hidden})
			}
		case *ast.Paragraph, *ast.TextBlock:
			if words := strings.Fields(string(n.Lines().Value(source))); strings.Contains(strings.Join(words, " "), needsDatabase) {
				d.blocks = append(d.blocks, block{line: line, mark: needsDatabase})
			}
		case *ast.Heading:
			d.anchors[anchor(string(n.Lines().Value(source)))] = true
		case *ast.Link:
			if words, found := firstText(n); found {
				line = lineOf(words.Segment.Start)
			}
			d.links = append(d.links, link{line, string(n.Destination)})
		case *ast.Image:
			d.links = append(d.links, link{line, string(n.Destination)})
		}
		return ast.WalkContinue, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// firstText returns the text node at the start of n, if any. An inline node such as a link has no source position, so callers use that of
// its text.
func firstText(n ast.Node) (*ast.Text, bool) {
	for child := n.FirstChild(); child != nil; child = child.FirstChild() {
		if words, found := child.(*ast.Text); found {
			return words, true
		}
	}
	return nil, false
}

// anchor returns the URL fragment that GitHub generates for a heading.
func anchor(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, strings.TrimSpace(heading))
}

// markdownFiles returns the paths of the repository's Markdown files, relative to its root.
func markdownFiles(t *testing.T) (paths []string) {
	t.Helper()
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && (strings.HasPrefix(d.Name(), ".") || d.Name() == "node_modules" || d.Name() == "dist"):
			return filepath.SkipDir
		case filepath.Ext(path) != ".md":
			return nil
		}
		relative, err := filepath.Rel(root, path)
		paths = append(paths, filepath.ToSlash(relative))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// TestLinks: every link to a file or heading in this repository resolves.
func TestLinks(t *testing.T) {
	t.Parallel()
	documents := map[string]document{}
	for _, path := range markdownFiles(t) {
		documents[path] = readDocument(t, path)
	}
	for _, d := range documents {
		for _, l := range d.links {
			if strings.Contains(l.target, "://") || strings.HasPrefix(l.target, "mailto:") {
				continue
			}
			file, heading, _ := strings.Cut(l.target, "#")
			to := d.path
			if file != "" {
				to = filepath.ToSlash(filepath.Join(filepath.Dir(d.path), file))
			}
			if _, err := os.Stat(filepath.Join(root, to)); err != nil {
				t.Errorf("%s:%d: the link %s leads nowhere: there is no %s", d.path, l.line, l.target, to)
			} else if heading != "" && !documents[to].anchors[heading] {
				t.Errorf("%s:%d: the link %s leads nowhere: %s has no such heading", d.path, l.line, l.target, to)
			}
		}
	}
}
