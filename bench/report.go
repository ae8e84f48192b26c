package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"time"
)

// report holds all results of a run.
type report struct {
	Started time.Time         `json:"started"`
	Seconds float64           `json:"seconds"`
	Quick   bool              `json:"quick"`
	Server  serverInfo        `json:"server"`
	Systems map[string]string `json:"versions"`
	Groups  []group           `json:"groups"`
}

func (r report) writeJSON(name string) error {
	text, err := json.MarshalIndent(r, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(name, append(text, '\n'), 0o644)
}

func (r report) writePlot(name string) error {
	for _, g := range r.Groups {
		if _, ok := plots[g.Workload]; ok {
			return os.WriteFile(name, []byte(g.plot()), 0o644)
		}
	}
	return errors.New("--plot: neither steady-state nor old-snapshot ran")
}

func (r report) writeMarkdown(w io.Writer) error {
	var b strings.Builder
	r.head(&b)
	for i, g := range r.Groups {
		if i == 0 || r.Groups[i-1].Workload != g.Workload {
			fmt.Fprintf(&b, "\n## %s\n", g.Workload)
		}
		g.table(&b)
	}
	r.interfacesSummary(&b)
	_, err := io.WriteString(w, b.String())
	return err
}

func (r report) head(b *strings.Builder) {
	fmt.Fprintf(b, "# Measured %s, PostgreSQL %s, %d cores\n\n", r.Started.UTC().Format("2006-01-02 15:04 MST"), r.Server.Version, r.Server.Cores)
	fmt.Fprintf(b, "CPU of the benchmark's machine: %s.", cmp.Or(r.Server.Model, "unknown"))
	if bare := r.Server.Bare; bare != nil {
		fmt.Fprintf(b, " Bare SQL on one connection inserts %s rows/s one at a time, and %s in batches of %s.",
			number(bare.Single, 0), number(bare.Batched, 0), number(bulk, 0))
	}
	b.WriteString("\n\n")
	var versions, settings []string
	for _, module := range slices.Sorted(maps.Keys(r.Systems)) {
		versions = append(versions, module+" "+r.Systems[module])
	}
	for _, name := range slices.Sorted(maps.Keys(r.Server.Settings)) {
		settings = append(settings, name+" = "+r.Server.Settings[name])
	}
	how := "a server of its own"
	if !r.Server.Local {
		how = "the server that was given"
	}
	if r.Quick {
		how += ", --quick"
	}
	fmt.Fprintf(b, "%s. On %s, in %.0f s. %s.\n\n", strings.Join(versions, ", "), how, r.Seconds, strings.Join(settings, ", "))
	b.WriteString("Rates are medians over the rounds with the lowest and the highest; ratios are medians of the ratios of each round. " +
		"WAL and CPU are medians for one task. The counts of every cell were checked in the database.\n")
}

func (g group) table(b *strings.Builder) {
	switch g.Workload {
	case "idle-fleet":
		g.fleetTable(b)
	case "busy-fleet", "fleet-features":
		if g.Name == besideRiverTitle {
			g.besideRiverTable(b)
		} else {
			g.backlogTable(b)
		}
	case "interfaces":
		g.featureTable(b)
	case "burst":
		g.burstTable(b)
	case "application":
		g.applicationTable(b)
	default:
		g.systemsTable(b)
	}
}

// systemsTable writes the usual table, which compares each row with the other systems.
func (g group) systemsTable(b *strings.Builder) {
	latency := g.Workload == "latency"
	unit := "tasks/s"
	if latency {
		unit = "p50 ms"
	}
	fmt.Fprintf(b, "\n%s\n\n", g.Name)
	fmt.Fprintf(b, "| | %s | lowest - highest | x bare | x River | x graphile-worker | WAL bytes | x bare | server us | client us | |\n", unit)
	b.WriteString("| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | --- |\n")
	for _, v := range g.Variants {
		m, digits := measure(rate), 0
		if latency {
			m, digits = extra("p50_ms"), 2
		}
		bare, river := g.peerSamples(v, bareName), g.peerSamples(v, riverName, riverTunedName)
		graphile := g.peerSamples(v, graphileModule, graphileTunedSystem().name)
		values := pick(v.Samples, m)
		fmt.Fprintf(b, "| %s | %s | %s - %s | %s | %s | %s | %s | %s | %s | %s | %s |\n", v.Name,
			number(median(values), digits), number(slices.Min(values), digits), number(slices.Max(values), digits),
			number(ratio(v.Samples, bare, m), 2), number(ratio(v.Samples, river, m), 2), number(ratio(v.Samples, graphile, m), 2),
			number(median(pick(v.Samples, wal)), 0), number(ratio(v.Samples, bare, wal), 2),
			number(median(pick(v.Samples, server)), 0), number(median(pick(v.Samples, client)), 0), g.remarks(v))
	}
}

// peerSamples returns the samples of v's counterpart among systems, or nil if a ratio to them would mislead. That is so for steady states of
// different lengths, because a system's rate changes as its tables grow.
func (g group) peerSamples(v variant, systems ...string) []sample {
	const tolerance = 0.05 // the lengths are measured, so equal ones differ a little
	peer := g.samples(g.counterpart(v.Name, systems...))
	if g.Workload == "steady-state" && math.Abs(ratio(v.Samples, peer, seconds)-1) > tolerance {
		return nil
	}
	return peer
}

// counterpart returns the name of the variant in g with which the report compares the variant called name.
// It chooses the last name in systems that is a variant of g, and returns "" if there is none. It prefers a variant of the chosen system
// that has the same suffix as name. For example, the counterpart of "pgqueue, window keys" is "River, window keys" if g has that variant,
// and otherwise "River".
func (g group) counterpart(name string, systems ...string) (found string) {
	for _, system := range systems {
		if g.samples(system) != nil {
			found = system
		}
	}
	if found == "" {
		return ""
	}
	if state := name[max(0, strings.LastIndex(name, ", ")):]; g.samples(found+state) != nil {
		return found + state
	}
	return found
}

func number(value float64, digits int) string {
	if math.IsNaN(value) {
		return "-"
	}
	text := fmt.Sprintf("%.*f", digits, value)
	whole, fraction, _ := strings.Cut(text, ".")
	sign := ""
	if strings.HasPrefix(whole, "-") {
		sign, whole = "-", whole[1:]
	}
	for at := len(whole) - 3; at > 0; at -= 3 {
		whole = whole[:at] + "," + whole[at:]
	}
	if fraction != "" {
		whole += "." + fraction
	}
	return sign + whole
}
