//go:build unix

package documents_test

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

const proseWidth = 120

var (
	generatedPages = []string{"bench/growth.md", "docs/reference/cli.md", "docs/reference/sql.md"}
	// unbreakable matches a text that has no space outside its links and code spans.
	unbreakable = regexp.MustCompile("^(`[^`]+`|" + `\[[^\]]*\]\([^)]*\)` + "|[^ `])+$")
)

// TestProseIsWrapped: the paragraphs and lists of every hand-written page fit in proseWidth columns.
func TestProseIsWrapped(t *testing.T) {
	t.Parallel()
	for _, path := range markdownFiles(t) {
		if slices.Contains(generatedPages, path) {
			continue
		}
		for _, line := range longProseLines(t, []byte(read(t, path))) {
			t.Errorf("%s:%d: wrap this line at %d columns", path, line, proseWidth)
		}
	}
}

func TestLongProseLines(t *testing.T) {
	t.Parallel()
	full := "a " + strings.Repeat("µ", proseWidth-2)
	for _, c := range []struct {
		name, source string
		want         []int
	}{
		{"full line", full, nil},
		{"one more column", "first\n" + full + ".\nlast", []int{2}},
		{"list", "- " + full + "\n  " + full, []int{1, 2}},
		{"quote", "> " + full, []int{1}},
		{"heading", "# " + full, nil},
		{"table", "| a |\n| --- |\n| " + full + " |", nil},
		{"code", "```\n" + full + ".\n```\n\n    " + full, nil},
		{"comment", "<!-- " + full + " -->", nil},
		{"lone link", "- ([" + full + "](a.md)).", nil},
		{"word and link", "See [" + full + "](a.md).", []int{1}},
		{"lone code span", "`" + full + "`,", nil},
		{"words between code spans", "`a` " + full + " `b`", []int{1}},
	} {
		if got := longProseLines(t, []byte(c.source)); !slices.Equal(got, c.want) {
			t.Errorf("%s: got lines %v, want %v", c.name, got, c.want)
		}
	}
}

// longProseLines returns the numbers of the lines of prose that exceed proseWidth and could be broken.
func longProseLines(t *testing.T, source []byte) (numbers []int) {
	t.Helper()
	lines := bytes.Split(source, []byte("\n"))
	page := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser().Parse(text.NewReader(source))
	err := ast.Walk(page, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering || n.Kind() != ast.KindParagraph && n.Kind() != ast.KindTextBlock {
			return ast.WalkContinue, nil
		}
		for i := range n.Lines().Len() {
			prose := n.Lines().At(i)
			index := bytes.Count(source[:prose.Start], []byte("\n"))
			if utf8.RuneCount(lines[index]) > proseWidth && !unbreakable.Match(bytes.TrimSpace(prose.Value(source))) {
				numbers = append(numbers, index+1)
			}
		}
		return ast.WalkSkipChildren, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return numbers
}
