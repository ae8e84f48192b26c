package sql

import (
	_ "embed" // for shapes.txt
	"errors"
	"fmt"
	"strings"
)

// step is a named part of the transaction that installs or upgrades the schema.
type step struct{ name, text string }

// plan returns the steps from a version (0 for none) to the newest. If online, the caller runs the steps of after/ and drops
// retired objects once these have committed.
func plan(loaded []migration, from int, online bool) ([]step, error) {
	defined, err := signatures(loaded[len(loaded)-1].functions)
	if err != nil {
		return nil, err
	}
	data := script{Version: len(loaded), From: from, Signatures: defined, After: afterSteps(loaded)}
	render := func(name string, data script) step {
		text, renderErr := data.render(name)
		err = errors.Join(err, renderErr)
		return step{name, text}
	}

	var steps []step
	if from > 0 {
		steps = append(steps, render("check shape", data), render("close barrier", data))
	}
	if from == legacyVersion {
		steps = append(steps, render("legacy.sql", data))
	}
	for _, m := range loaded[from:] {
		text := strings.TrimPrefix(m.text, pinned)
		if from > 0 && m.functions != "" {
			text = strings.Replace(text, m.functions, render("remove functions", data).text+m.functions+render("retire objects", data).text, 1)
		}
		if online {
			// Citus forwards the whole query string of an ALTER TABLE to its nodes. In a block, each statement has its own.
			text = "do $migration$ begin " + text + "\nend $migration$;"
		}
		steps = append(steps, step{m.name, text})
	}
	steps = append(steps, render("refresh steps", script{After: afterSteps(loaded[:from])}), render("record steps", script{After: afterSteps(loaded[from:])}))
	if !online {
		steps = append(steps, render("run steps", data))
	}
	if !online && from > 0 {
		steps = append(steps, render("drop retired", data), render("show notes", data))
	}
	return steps, err
}

//go:embed shapes.txt
var shapes string

// shape returns the recorded checksums of a version's tables and types, or "" if it is unreleased.
func shape(version any) string {
	for line := range strings.Lines(shapes) {
		if checksums, ok := strings.CutPrefix(line, fmt.Sprint(version)+" "); ok {
			return strings.TrimSpace(checksums)
		}
	}
	return ""
}
