package main

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
)

func writeFiles(t *testing.T, dir tree, files map[string]string) {
	t.Helper()
	for file, text := range files {
		if err := dir.write(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func read(t *testing.T, dir tree, file string) string {
	t.Helper()
	text, err := os.ReadFile(dir.path(file))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return string(text)
}

func TestVerifyDifferences(t *testing.T) {
	const page = "docs/page.md"
	fix := difference{Step: "Count once", File: page, Old: "a=2", New: "a=1"}
	change := func(edit func(*difference)) []difference {
		d := fix
		edit(&d)
		return []difference{d}
	}
	for _, c := range []struct {
		name     string
		listed   []difference
		accepted []string // the fake check passes only if docs/page.md has one of these contents
		want     string
	}{
		{"same", nil, []string{"a=2 b=2"}, ""},
		{"unlisted", nil, []string{"a=1 b=2"}, "behavior differs from the release in: pages"},
		{"listed", []difference{fix}, []string{"a=1 b=2"}, ""},
		{"a second difference in the same check", []difference{fix}, []string{"a=1 b=3"}, "behavior differs"},
		{"reverted", []difference{fix}, []string{"a=2 b=2"}, "behavior differs"},
		{"no such text", change(func(d *difference) { d.Old = "c" }), nil, "0 times"},
		{"in the product", change(func(d *difference) { d.File = "functions/f.sql" }), nil, "not in a check"},
		{"overlap", []difference{fix, fix}, nil, "0 times"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := tree(t.TempDir())
			writeFiles(t, dir, map[string]string{page: "a=2 b=2"})
			err := verifyDifferences(dir, c.listed, []string{"pages"}, func(string) error {
				if !slices.Contains(c.accepted, read(t, dir, page)) {
					return errors.New("other output")
				}
				return nil
			})
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

func TestRequireSteps(t *testing.T) {
	const changes = "Unreleased\n\n- `f` counts each task once. Do not\n  halve its result.\n"
	for d, passes := range map[difference]bool{
		{Step: "Do not halve its result"}:         true,
		{Unpromised: "It reads a table."}:         true,
		{Step: "Call `g`"}:                        false,
		{Step: "Do not", Unpromised: "Internal."}: false,
		{}: false,
	} {
		if err := requireSteps([]difference{d}, changes); (err == nil) != passes {
			t.Errorf("%+v: %v", d, err)
		}
	}
}

// assemble combines the working tree's code with the release's checks. In this test, the working tree has removed an internal package,
// dropped a module dependency, added and removed a SQL function, and rewritten its checks since the release.
func TestAssemble(t *testing.T) {
	root, combined := tree(t.TempDir()), tree(t.TempDir())
	git := func(args ...string) {
		if _, err := output(string(root), "git", append([]string{"-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...); err != nil {
			t.Fatal(err)
		}
	}
	writeFiles(t, root, map[string]string{
		"go.mod": "module m\n\nrequire (\n\ta.example/kept v1.0.0\n\ta.example/dropped v1.0.0\n)\n", "go.sum": "old\n",
		"functions/f.sql": "old", "functions/README.md": "old", "README.md": "old", "docs/sql/f.sql": "old", "internal/slow/slow.go": "old",
		"integration/a_test.go": `import ` + internalImport + `slow"`, "clients/worker/w.py": "old", "docs/sql/removed.sql": "old",
	})
	if err := root.link("examples/worker", "../clients/worker"); err != nil {
		t.Fatal(err)
	}
	git("init")
	git("add", ".")
	git("commit", "--no-gpg-sign", "-m", "release")
	if err := errors.Join(os.RemoveAll(root.path("internal")), os.Remove(root.path("docs/sql/removed.sql"))); err != nil {
		t.Fatal(err)
	}
	writeFiles(t, root, map[string]string{
		"go.mod": "module m\n\nrequire a.example/kept v1.1.0\n", "go.sum": "new\n",
		"functions/f.sql": "new", "functions/README.md": "new", "README.md": "new", "docs/sql/f.sql": "new", "docs/sql/g.sql": "new",
		"integration/a_test.go": "new", "integration/b_test.go": "new", "clients/worker/w.py": "new",
	})
	if err := combined.assemble(string(root), "HEAD"); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{
		"go.mod": "module m\n\nrequire (\n\ta.example/kept v1.1.0\n\ta.example/dropped v1.0.0\n)\n", "go.sum": "new\nold\n",
		"functions/f.sql": "new", "functions/README.md": "new", "README.md": "old", "docs/sql/f.sql": "old", "docs/sql/g.sql": "select 1;\n",
		"internal/slow/slow.go": "", "internal/released/slow/slow.go": "old",
		"integration/a_test.go": `import ` + internalImport + `released/slow"`, "integration/b_test.go": "",
		"clients/worker/w.py": "old", "examples/worker/w.py": "old", "docs/sql/removed.sql": "",
	} {
		if got := read(t, combined, file); got != want {
			t.Errorf("%s is %q, want %q", file, got, want)
		}
	}
}

func TestCompareExamples(t *testing.T) {
	const page = "# SQL\n\n### f\n\n```text\nf(a)\n```\n\nAbout f.\n\n```sql\nselect f(1);\n```\n\n```text\n 7\n```\n\n## Next subject\n" +
		"\n### schema_version\n\n```sql\nselect schema_version();\n```\n\n```text\n 13\n```\n"
	for _, c := range []struct {
		from, to string
		differs  bool
	}{
		{"About f.", "Reworded.", false},
		{"f(a)", "f(a, [b])", false},
		{"## Next subject", "### g\n\n```sql\nselect 1;\n```\n\n## Renamed subject", false},
		{" 13", " 14", false},
		{" 7", " 8", true},
		{"```sql\nselect f(1);", "", true},
		{"### f", "### g", false},
	} {
		if err := compareExamples(page, strings.Replace(page, c.from, c.to, 1)); (err != nil) != c.differs {
			t.Errorf("%q to %q: %v", c.from, c.to, err)
		}
	}
	if compareExamples("# SQL\n", page) == nil || compareExamples(page, "# SQL\n") == nil {
		t.Error("a page without examples passes")
	}
}
