// Command behavior fails if the working tree behaves differently from the last release.
//
//	behavior [-only CHECK] [-keep DIR] ROOT
//
// It takes the release's checks from the git history of ROOT: the model-based test in integration/model, the examples and the executable
// documentation. It runs them against the working tree's SQL, Go packages and CLI. differences.go lists the accepted differences.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/tools/internal/lastrelease"
)

// A difference is an accepted deviation from the release. It replaces text in one file of the release's checks, so that the check passes
// while everything else in it is still enforced. It has either Step or Unpromised.
type difference struct {
	// Step quotes the upgrade page's step for a change in something that the release's manual showed.
	Step string
	// Unpromised says why no step is needed: the check relies on something internal, or on a result not gaining a column or field.
	Unpromised string
	File       string
	Old, New   string // New replaces Old, which must occur exactly once in File
}

func main() {
	only := flag.String("only", "", "run one check: model, examples, pages, reference, or the path of a page")
	keep := flag.String("keep", "", "assemble the tree in this new directory, and keep it")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: behavior [-only CHECK] [-keep DIR] ROOT")
		os.Exit(2)
	}
	if err := run(flag.Arg(0), *only, *keep); err != nil {
		fmt.Fprintln(os.Stderr, "behavior:", err)
		os.Exit(1)
	}
}

func run(root, only, dir string) (err error) {
	names := allChecks
	if only != "" {
		if !slices.Contains(allChecks, only) && !isPage(only) {
			return fmt.Errorf("no check %q: there are %s, and the path of a page", only, strings.Join(allChecks, ", "))
		}
		names = []string{only}
	}
	release, changes, err := lastrelease.Find(root)
	if err != nil {
		return err
	}
	var listed []difference
	if release == differencesFrom {
		listed = differences
	}
	if err := requireSteps(listed, changes); err != nil {
		return err
	}
	if dir == "" {
		if dir, err = os.MkdirTemp("", "pgqueue-behavior-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	} else if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	t := tree(dir)
	if err := t.assemble(root, release); err != nil {
		return fmt.Errorf("combine release %s with the working tree: %w", release, err)
	}
	fmt.Printf("the checks of release %s against the working tree, with %d listed differences\n", release, len(listed))
	if err := verifyDifferences(t, listed, names, t.check); err != nil {
		return fmt.Errorf("%w\nsee \"Behavior\" in CONTRIBUTING.md", err)
	}
	return nil
}

// requireSteps fails unless each difference quotes an upgrade step, or says why it needs none.
func requireSteps(listed []difference, changes string) error {
	changes = strings.Join(strings.Fields(changes), " ") // a quotation may span lines
	for _, d := range listed {
		if (d.Step == "") == (d.Unpromised == "") {
			return fmt.Errorf("the listed difference in %s needs either Step or Unpromised", d.File)
		}
		if !strings.Contains(changes, d.Step) {
			return fmt.Errorf("the listed difference in %s quotes %q, which the upgrade page lacks", d.File, d.Step)
		}
	}
	return nil
}

// verifyDifferences applies the listed differences to the release's checks, and requires that the named checks pass.
func verifyDifferences(t tree, listed []difference, names []string, check func(name string) error) error {
	if err := t.apply(listed); err != nil {
		return err
	}
	if failed := runAll(names, check); len(failed) > 0 {
		return fmt.Errorf("behavior differs from the release in: %s", strings.Join(failed, ", "))
	}
	return nil
}

// runAll runs checks concurrently, since they mostly wait, and returns the names of those that fail.
func runAll(names []string, check func(name string) error) (failed []string) {
	var all sync.WaitGroup
	var mu sync.Mutex
	start := time.Now()
	for _, name := range names {
		all.Go(func() {
			err := check(name)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed = append(failed, name)
				fmt.Printf("%s: FAILED\n%v\n", name, err)
			} else {
				fmt.Printf("%s: ok after %.0f s\n", name, time.Since(start).Seconds())
			}
		})
	}
	all.Wait()
	slices.Sort(failed)
	return failed
}
