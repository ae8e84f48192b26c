//go:build unix

package documents_test

import (
	"bytes"
	"io/fs"
	"path/filepath"
	"slices"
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

// block is a code block. The text after the opening fence gives its language, optionally followed by a mark (such as markCI) and
// a reason: "sh ci: needs Node". The markers emptyDatabase, restNeedsCI and needsDatabase are blocks that have only a mark.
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
		case *ast.CodeBlock:
			d.blocks = append(d.blocks, block{line: line, text: string(n.Lines().Value(source))})
		case *ast.HTMLBlock:
			comment := string(n.Lines().Value(source))
			if marker := strings.TrimSpace(comment); marker == emptyDatabase || marker == restNeedsCI || marker == needsDatabase {
				d.blocks = append(d.blocks, block{line: line, mark: marker})
			} else if hidden, found := strings.CutPrefix(comment, setupCommentPrefix); found {
				d.blocks = append(d.blocks, block{line: line + 1, language: "sql", text: hidden})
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
func markdownFiles(t *testing.T) []string {
	t.Helper()
	return filesWith(t, ".md")
}

var buildOutput = []string{"__pycache__", "bin", "build", "dist", "node_modules"}

// filesWith returns the paths of the repository's files that have one of the extensions, relative to its root.
func filesWith(t *testing.T, extensions ...string) (paths []string) {
	t.Helper()
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && (strings.HasPrefix(d.Name(), ".") || slices.Contains(buildOutput, d.Name())):
			return filepath.SkipDir
		case !d.Type().IsRegular() || !slices.Contains(extensions, filepath.Ext(path)):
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
