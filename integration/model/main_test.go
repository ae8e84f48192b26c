// Package model_test runs random sequences of calls, called histories, that mix all features. It checks the results against a reference
// model of docs/reference/guarantees.md. Labels such as G5 in the comments refer to that document.
//
// The seed is fixed by default. PGQUEUE_TEST_LONG=1 runs more histories. With -v, the test prints the number of operations and how often
// each scenario of interest occurred. For a longer search, set the number of histories and a seed (0 for a random one):
//
//	go test ./integration/model -v -timeout 0 -rapid.checks 10000 -rapid.seed 0
//
// To list where another release differs from the model, pass its installation script:
//
//	go test ./integration/model -model.survey -model.schema /path/to/install.sql
package model_test

import (
	"flag"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

var (
	schemaFile = flag.String("model.schema", "", "SQL script to install instead of the current schema")
	survey     = flag.Bool("model.survey", false, "continue after a difference, and report up to three short histories for each broken rule")
)

func TestMain(m *testing.M) {
	// Defaults, which the command line overrides.
	for name, value := range map[string]string{
		"rapid.seed": strconv.FormatUint(slow.BaseSeed(), 10), "rapid.checks": slow.Size("3", "40"), "rapid.steps": "130", "rapid.nofailfile": "true",
	} {
		must(flag.Set(name, value))
	}
	pgtest.Main(m, pgtest.Options{})
}

// seeds generates random seeds one bit at a time. rapid's integer generators favor small values, so they would often give different steps
// of a history the same seed.
var seeds = rapid.Custom(func(t *rapid.T) (seed uint64) {
	for bit := range 32 {
		if rapid.Bool().Draw(t, "bit") {
			seed |= 1 << bit
		}
	}
	return seed
})

// maxSteps limits the number of steps in a generated test history, which keeps dependency graphs small. When a task fails in a large graph,
// the database discards only some of its dependents immediately, and leaves the rest to maintenance (G13). The model does not simulate that
// delay.
const maxSteps = 300

var plans = rapid.Custom(func(t *rapid.T) plan {
	p := plan{features: seeds.Draw(t, "features")}
	t.Repeat(map[string]func(*rapid.T){"step": func(t *rapid.T) { p.steps = append(p.steps, seeds.Draw(t, "step")) }})
	p.steps = p.steps[:min(len(p.steps), maxSteps)]
	return p
})

const progressEvery = 25_000 // the number of operations between progress messages

// explore generates random histories and runs each with the variant (sequential or concurrent) that start creates.
func explore(t *testing.T, db *database, start func(*history) variant) {
	reached, differences := counts{}, 0
	rapid.Check(t, func(rt *rapid.T) {
		p, before := plans.Draw(rt, "plan"), reached["operations"]
		if d := play(db, p, reached, start); d != nil && !*survey {
			rt.Log(d.detail)
			rt.Fatal(d.rule)
		} else if d != nil {
			differences++
			name := "DIFFERENCE: " + d.rule
			if reached.add(name); reached[name] <= 3 {
				t.Logf("%s: %s", name, shorten(db, p, d, start).detail)
			}
		}
		if after := reached["operations"]; after/progressEvery > before/progressEvery {
			t.Logf("%d operations, %d differences", after, differences)
		}
	})
	t.Log(reached)
	if differences > 0 {
		t.Errorf("%d histories differ from the model", differences)
	}
}

// shorten minimizes a failing history by removing steps for as long as the same rule is still violated. It is used with -model.survey,
// which reports many failures, because rapid itself shrinks only one.
func shorten(db *database, p plan, found *difference, start func(*history) variant) *difference {
	p.steps = p.steps[:found.steps]
	for size := max(1, len(p.steps)/4); size > 0; size /= 2 {
		for end := len(p.steps); end >= size; end -= size {
			shorter := plan{p.features, slices.Delete(slices.Clone(p.steps), end-size, end)}
			if d := play(db, shorter, counts{}, start); d != nil && d.rule == found.rule {
				p, found = shorter, d
			}
		}
	}
	return found
}
