package main

import (
	"testing"
	"testing/fstest"
)

func TestUpgradeSteps(t *testing.T) {
	manual, err := readManual(fstest.MapFS{
		"README.md":             {Data: []byte("Import `example.com/m/sql`, and run `pgqueue doctor --thorough`.")},
		"docs/reference/sql.md": {Data: []byte("# SQL\n\n### prune\n\nprune([after uuid])\n\n### claim\n\nclaim([polling boolean])\n")},
		"CONTRIBUTING.md":       {Data: []byte("`prune` takes `secret`.")},
	})
	if err != nil {
		t.Fatal(err)
	}
	after, flag := fact{names: []string{"prune", "after"}}, fact{names: []string{"doctor", "--thorough"}}
	goName := fact{names: []string{"sql", "Extension"}, goPackage: "sql"}
	for _, c := range []struct {
		name    string
		loss    fact
		changes string
		passes  bool
	}{
		{"no step", after, "", false},
		{"table row", after, "| Removed | Step |\n| --- | --- |\n| `after` in `prune` | Omit it |\n", true},
		{"wrapped list item", after, "\n- `pgqueue.prune` has lost\n  `after`. Omit it.\n", true},
		{"one code span", after, "Omit it from `prune(after => id)`.", true},
		{"no code formatting", after, "\n- Call `prune` after `claim`.\n", false},
		{"different rows", after, "\n| `prune` | Wait |\n| `after` in `list` | Omit it |\n", false},
		{"different list items", after, "\n- `prune` is faster.\n- `list` takes `after`.\n", false},
		{"different paragraphs", after, "`prune` is faster.\n\n`list` takes `after`.\n", false},
		{"named as the replacement", after, "\n| `purge` | Call `prune` with `after` |\n", false},
		{"part of longer names", after, "\n- `prune_step` has lost `after`.\n- `prune` has lost `expires_after` and `--after`.\n", false},
		{"not in the manual", fact{names: []string{"prune", "secret"}}, "", true},
		{"shown only for another function", fact{names: []string{"prune", "polling"}}, "", true},
		{"flag without a step", flag, "`doctor --thorough-check`", false},
		{"flag with a step", flag, "`pgqueue doctor --thorough`", true},
		{"Go name that only godoc shows", goName, "", false},
		{"Go name with a step", goName, "`sql.Extension`", true},
		{"Go package that is not in the manual", fact{names: []string{"sql/hidden"}, goPackage: "sql/hidden"}, "", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if missing := missingSteps([]fact{c.loss}, manual, c.changes); (len(missing) == 0) != c.passes {
				t.Errorf("missing steps: %q", missing)
			}
		})
	}
}
