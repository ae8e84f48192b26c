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
)

const sqlPreface = `<!-- Written by go test ./integration/documents -run Documents -update from the comments in the database and the examples in docs/sql/. -->
# SQL functions

Everything the queue does is a function of schema ` + "`pgqueue`" + `, callable from any language. Arguments may be given by name
(` + "`active_key => 'order:42'`" + `); those in brackets are optional, and null takes the default, too. Nearly all take a namespace:
` + "`default`" + ` where none is given, unless the function says otherwise.

Call functions that return rows in FROM. For ` + "`select (pgqueue.enqueue(...)).*`" + ` PostgreSQL calls the function once for each column.
[clients.md](clients.md) has the calls of a producer and of a worker in their order.

[errors.md](errors.md) has every SQLSTATE with what to do about it, and [roles.md](roles.md) who may call what. A role without the right, or in a
namespace that it was not granted, gets 42501.

The examples are real runs, each in a new database whose clock stands at 2026-01-05 09:00 UTC.

`

// TestDocumentsSQL: docs/sql.md tells of every public function, with an example that runs.
func TestDocumentsSQL(t *testing.T) {
	functions, types := readCatalog(t)
	files, examples := exampleFiles(t), newExamples(t)
	sections := map[string]string{}
	names := map[string][]string{}
	for _, f := range functions {
		folder := folderOf(t, f.Name)
		text, found := files[f.Name]
		if !found {
			t.Errorf("pgqueue.%s has no example: write docs/sql/%s.sql, as its neighbours are, and run go test ./integration/documents -run Documents -update", f.Name, f.Name)
			continue
		}
		delete(files, f.Name)
		sections[folder] += f.section(types) + examples.run(t, f, text)
		names[folder] = append(names[folder], toSection(f.Name))
	}
	for name := range files {
		t.Errorf("docs/sql/%s.sql is an example of a function that does not exist", name)
	}
	var index, page strings.Builder
	for _, folder := range folders(t) {
		if names[folder.name] == nil {
			continue
		}
		anchor := strings.ReplaceAll(strings.ToLower(folder.subject), " ", "-")
		fmt.Fprintf(&index, "- [%s](#%s): %s\n", folder.subject, anchor, strings.Join(names[folder.name], ", "))
		fmt.Fprintf(&page, "\n## %s\n%s", folder.subject, sections[folder.name])
	}
	index.WriteString("- [Types and views](#types-and-views)\n")
	page.WriteString("\n## Types and views\n")
	for _, r := range types {
		page.WriteString(r.section())
	}
	if !t.Failed() {
		compareOrUpdate(t, "docs/sql.md", sqlPreface+index.String()+page.String())
	}
}

func exampleFiles(t *testing.T) map[string]string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, "docs/sql/*.sql"))
	if err != nil {
		t.Fatal(err)
	}
	examples := map[string]string{}
	for _, file := range files {
		examples[strings.TrimSuffix(filepath.Base(file), ".sql")] = read(t, "docs/sql/"+filepath.Base(file))
	}
	return examples
}

func (f function) section(types []rowType) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n### %s\n\n```text\n%s\n```\n\n", f.Name, wrap(f.signature()))
	var arguments, failures strings.Builder
	for line := range strings.SplitSeq(f.Comment, "\n") {
		line, failed := cutErrors(line)
		about, explained := cutNames(line, f.Arguments)
		for _, argument := range explained {
			meaning, more := argument.meaning, ""
			if argument.names == "namespace" { // it takes one sentence, and what follows is about the whole
				meaning, more, _ = strings.Cut(meaning, ". ")
			}
			if strings.TrimSuffix(meaning, ".") != "default 'default'" {
				names := strings.NewReplacer(", ", "`, `", " with ", "` with `").Replace(argument.names)
				fmt.Fprintf(&arguments, "- `%s`: %s.\n", names, prose(strings.TrimSuffix(meaning, ".")))
			}
			about = strings.TrimSpace(about + " " + more)
		}
		if about != "" {
			fmt.Fprintf(&b, "%s\n\n", prose(about))
		}
		failures.WriteString(failed)
	}
	if arguments.Len() > 0 {
		b.WriteString(arguments.String() + "\n")
	}
	if slices.ContainsFunc(types, func(r rowType) bool { return r.Name == f.resultType() }) {
		fmt.Fprintf(&b, "Result: %s.\n\n", toSection(f.resultType()))
	}
	if failures.Len() > 0 {
		fmt.Fprintf(&b, "Errors: %s\n\n", prose(failures.String()))
	}
	return b.String()
}

func (f function) resultType() string { return strings.TrimPrefix(short(f.Result), "setof ") }

func (f function) signature() string {
	var arguments []string
	for i, name := range f.Arguments {
		argument := name + " " + short(f.Types[i])
		if i >= f.Required {
			argument = "[" + argument + "]"
		}
		arguments = append(arguments, argument)
	}
	text := fmt.Sprintf("pgqueue.%s(%s)", f.Name, strings.Join(arguments, ", "))
	if f.Procedure {
		return "call " + text
	}
	if f.Result != "void" {
		text += " returns " + short(f.Result)
	}
	return text
}

func (r rowType) section() string {
	var b strings.Builder
	about, explained := cutNames(neverNull.ReplaceAllString(r.Comment, ""), r.Columns)
	fmt.Fprintf(&b, "\n### %s\n\n%s\n", r.Name, prose(about))
	if len(r.Columns) > 0 {
		b.WriteString("\n| column | type | |\n| --- | --- | --- |\n")
	}
	for i, name := range r.Columns {
		meaning := r.Comments[i]
		for _, column := range explained {
			if slices.Contains(strings.Split(column.names, ", "), name) {
				meaning = column.meaning
			}
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", name, short(r.Types[i]), prose(meaning))
	}
	return b.String()
}

var (
	// errorsLabel begins the part of a comment that lists the SQLSTATEs.
	errorsLabel = regexp.MustCompile(`(?:^|\. )(?:Errors|Refusals)(?:, [^:]*)?: `)
	// neverNull is a line for gen/generate.
	neverNull = regexp.MustCompile(`\n?Never null: .*`)
)

func cutErrors(line string) (rest, failures string) {
	at := errorsLabel.FindStringIndex(line)
	if at == nil {
		return line, ""
	}
	if at[0] > 0 {
		at[0]++ // the full stop
	}
	return line[:at[0]], line[at[1]:]
}

type explained struct{ names, meaning string }

// cutNames takes apart "About it. name: what it is. other, third: what they are."
func cutNames(line string, names []string) (about string, found []explained) {
	if len(names) == 0 {
		return line, nil
	}
	name := "(?:" + strings.Join(names, "|") + ")"
	label := regexp.MustCompile(`(?:^|\n|[.,;] )(` + name + `(?:(?:, | with )` + name + `)*(?: => [a-z]+)?): `)
	at := label.FindAllStringSubmatchIndex(line, -1)
	if at == nil {
		return line, nil
	}
	for i, m := range at {
		end := len(line)
		if i+1 < len(at) {
			end = at[i+1][2] - 1
		}
		found = append(found, explained{line[m[2]:m[3]], strings.TrimRight(line[m[1]:end], ",;")})
	}
	return strings.TrimSpace(line[:at[0][2]]), found
}

// prose makes Markdown of a text that means every character as it stands.
func prose(text string) string {
	return strings.NewReplacer("<", "&lt;", "*", `\*`, "$", `\$`, "|", `\|`, "\n", " ").Replace(strings.TrimSpace(text))
}

// short is a type as people write it.
func short(name string) string {
	return strings.NewReplacer("timestamp with time zone", "timestamptz", "pgqueue.", "").Replace(name)
}

func toSection(name string) string { return fmt.Sprintf("[%s](#%s)", name, name) }

// wrap breaks a signature into lines that need no scrolling.
func wrap(signature string) string {
	const width = 110
	lines := []string{""}
	for _, word := range strings.SplitAfter(signature, ", ") {
		if last := lines[len(lines)-1]; len(last)+len(word) > width {
			lines[len(lines)-1] = strings.TrimRight(last, " ")
			lines = append(lines, "    ")
		}
		lines[len(lines)-1] += word
	}
	return strings.Join(lines, "\n")
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func compareOrUpdate(t *testing.T, path, want string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(filepath.Join(root, path), []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if read(t, path) != want {
		t.Errorf("%s is not up to date: go test ./integration/documents -run Documents -update", path)
	}
}
