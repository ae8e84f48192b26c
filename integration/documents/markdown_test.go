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

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/parser"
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
	err := ast.Walk(parser.New().Parse(source), func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := n.(type) {
		case *ast.CodeBlock:
			b := block{line: lineOf(n.Pos()), text: n.Value.Str(source)}
			if n.CodeBlockKind == ast.CodeBlockKindFenced {
				b.line++
			}
			info, reason, _ := strings.Cut(n.Info.Str(source), ":")
			b.language, b.mark, _ = strings.Cut(strings.TrimSpace(info), " ")
			b.reason = strings.TrimSpace(reason)
			d.blocks = append(d.blocks, b)
		case *ast.HTMLBlock:
			line, comment := lineOf(n.Pos()), n.Value.Str(source)
			if marker := strings.TrimSpace(comment); marker == emptyDatabase || marker == restNeedsCI || marker == needsDatabase {
				d.blocks = append(d.blocks, block{line: line, mark: marker})
			} else if hidden, found := strings.CutPrefix(comment, setupCommentPrefix); found {
				d.blocks = append(d.blocks, block{line: line + 1, language: "sql", text: strings.TrimSuffix(hidden, "-->\n")})
			}
		case *ast.Heading:
			d.anchors[anchor(n.Source()[0].Str(source))] = true
		case *ast.Link:
			d.links = append(d.links, link{lineOf(n.Pos()), n.Destination.Str(source)})
		case *ast.Image:
			d.links = append(d.links, link{lineOf(n.Pos()), n.Destination.Str(source)})
		}
		return ast.WalkContinue, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return d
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
