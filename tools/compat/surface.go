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
	"strings"
)

// surface is the public interface of one version.
type surface struct {
	// packages are the importable Go packages, by path within the module.
	packages map[string]*types.Package
	// facts describe the SQL functions and the CLI.
	facts []fact
}

// losses returns each part of the released interface that the current version removes or changes incompatibly.
func losses(released, current surface) []fact {
	return append(apiLosses(released.packages, current.packages), lost(released.facts, current.facts)...)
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
	for kind, facts := range map[string][]fact{"CLI": parseFacts(commands), "JSON": jsonFacts(loaded), "SQL": catalog} {
		if len(facts) == 0 {
			return surface{}, fmt.Errorf("the %s check found nothing to compare", kind)
		}
		s.facts = append(s.facts, facts...)
	}
	return s, nil
}

// parseFacts reads lines of the form "text|parent|names", in which spaces separate the names.
func parseFacts(output string) []fact {
	var facts []fact
	for line := range strings.Lines(output) {
		if fields := strings.Split(line, "|"); len(fields) == 3 {
			facts = append(facts, fact{text: fields[0], parent: fields[1], names: strings.Fields(fields[2])})
		}
	}
	return facts
}

//go:embed probe.go.txt
var probe []byte

// buildWithProbe builds the CLI in dir together with the extra file probe.go.txt, and returns the binary's path. The extra file adds the
// command "compat-probe", which prints all commands and flags. Parsing the help text instead would miss the hidden ones.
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
func sqlFacts(database, schema string) ([]fact, error) {
	script := "create database :\"name\";\n\\connect :name\n" + schema + "\n" + catalogQuery
	out, err := run("", script, "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-v", "name="+database)
	return parseFacts(out), err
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
