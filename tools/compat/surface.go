package main

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// surface is the public interface of one version.
type surface struct {
	// packages are the importable Go packages, by path within the module.
	packages map[string]*types.Package
	// facts are statements that a user can rely on, such as "cli: pgqueue work --exec VALUE". A compatible version
	// has all the facts of a release, and possibly more.
	facts []string
}

// breaks returns one message for each part of the released interface that the current version removes or changes incompatibly.
func breaks(released, current surface) []string {
	found := apiBreaks(released.packages, current.packages)
	for _, fact := range without(released.facts, current.facts) {
		found = append(found, "lost "+fact)
	}
	return found
}

func readRelease(root, work, commit string) (surface, error) {
	archive, err := run(root, "", "git", "archive", commit)
	if err != nil {
		return surface{}, fmt.Errorf("this check needs the full git history: %w", err)
	}
	dir := filepath.Join(work, commit)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return surface{}, err
	}
	if _, err := run(dir, archive, "tar", "-xf", "-"); err != nil {
		return surface{}, err
	}
	return readSurface(dir, work, commit)
}

func readSurface(dir, work, name string) (surface, error) {
	loaded, err := load(dir)
	if err != nil {
		return surface{}, err
	}
	binary, err := buildWithProbe(dir, work)
	if err != nil {
		return surface{}, err
	}
	commands, err := run(dir, "", binary, "compat-probe")
	if err != nil {
		return surface{}, err
	}
	schema, err := run(dir, "", binary, "sql")
	if err != nil {
		return surface{}, err
	}
	catalog, err := sqlFacts("compat_"+name, schema)
	if err != nil {
		return surface{}, err
	}
	s := surface{packages: importable(loaded)}
	for kind, facts := range map[string][]string{"cli": lines(commands), "json": jsonFacts(loaded), "route": routeFacts(loaded), "sql": catalog} {
		if len(facts) == 0 {
			return surface{}, fmt.Errorf("the %s check found nothing to compare", kind)
		}
		for _, fact := range facts {
			s.facts = append(s.facts, kind+": "+fact)
		}
	}
	slices.Sort(s.facts)
	s.facts = slices.Compact(s.facts)
	return s, nil
}

//go:embed probe.go.txt
var probe []byte

// buildWithProbe builds the CLI in dir together with the extra file probe.go.txt, and returns the binary's path. The extra file adds the
// command "compat-probe", which prints all commands and flags. Parsing the help text instead would miss the deprecated ones.
func buildWithProbe(dir, work string) (string, error) {
	source, overlay, binary := filepath.Join(work, "probe.go"), filepath.Join(work, "overlay.json"), filepath.Join(work, "pgqueue")
	text, err := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(dir, "cmd/pgqueue/zz_probe.go"): source}})
	if err != nil {
		return "", err
	}
	if err := errors.Join(os.WriteFile(source, probe, 0o644), os.WriteFile(overlay, text, 0o644)); err != nil {
		return "", err
	}
	_, err = run(dir, "", "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-overlay", overlay, "-o", binary, "./cmd/pgqueue")
	return binary, err
}

//go:embed catalog.sql
var catalogQuery string

// sqlFacts installs a schema in a new database and describes its public objects.
func sqlFacts(database, schema string) ([]string, error) {
	script := "create database :\"name\";\n\\connect :name\n" + schema + "\n" + catalogQuery
	out, err := run("", script, "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-v", "name="+database)
	return lines(out), err
}

func run(dir, stdin, name string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stdin, cmd.Stderr = dir, strings.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return string(out), nil
}
