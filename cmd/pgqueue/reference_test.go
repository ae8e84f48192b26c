package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"unicode/utf8"
)

var update = flag.Bool("update", false, "regenerate docs/reference/cli.md")

const (
	referencePath = "../../docs/reference/cli.md"
	regenerate    = "go test ./cmd/pgqueue -run Documents -update"
)

// helpText returns the output of --help, which must fit in 80 columns.
func helpText(t *testing.T, args ...string) string {
	t.Helper()
	var text strings.Builder
	root := newRootCommand(&app{out: &output{w: &text}, errOut: &text})
	root.SetArgs(append(args, "--help"))
	if err := root.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(text.String(), "\n") {
		if width := utf8.RuneCountInString(line); width > 80 {
			t.Errorf("help for %v has a line of %d columns: %s", args, width, line)
		}
	}
	return text.String()
}

func TestDocuments_CLIReference(t *testing.T) {
	var page, sections strings.Builder
	fmt.Fprintf(&page, "<!-- Generated from the help texts by %s. -->\n\n# CLI reference\n\n", regenerate)
	page.WriteString("Every command accepts the [global flags](#pgqueue).\n\n| Command | Description |\n| --- | --- |\n")
	fmt.Fprintf(&sections, "\n## pgqueue\n\n```text\n%s```\n", helpText(t))
	for _, c := range newRootCommand(&app{out: &output{w: io.Discard}}).Commands() {
		if !c.IsAvailableCommand() && !c.Hidden {
			continue
		}
		help, _, _ := strings.Cut(helpText(t, c.Name()), "\nGlobal Flags:")
		fmt.Fprintf(&page, "| [`%[1]s`](#pgqueue-%[1]s) | %s |\n", c.Name(), c.Short)
		fmt.Fprintf(&sections, "\n## %s\n\n```text\n%s```\n", c.CommandPath(), help)
	}
	want := page.String() + sections.String()
	if *update {
		if err := os.WriteFile(referencePath, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(referencePath)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Errorf("docs/reference/cli.md is out of date: run %s", regenerate)
	}
}
