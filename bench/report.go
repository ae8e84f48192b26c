package main

import (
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
	Bars    []targetResult    `json:"bars"`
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
	return errors.New("--plot: neither W17 nor W24 ran")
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
	r.targets(&b)
	_, err := io.WriteString(w, b.String())
	return err
}

func (r report) head(b *strings.Builder) {
	fmt.Fprintf(b, "# Measured %s, PostgreSQL %s, %d cores\n\n", r.Started.UTC().Format("2006-01-02 15:04 MST"), r.Server.Version, r.Server.Cores)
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
	if g.Workload == "W30" {
		g.fleetTable(b)
		return
	}
	if g.Workload == "W33" {
		g.featureTable(b)
		return
	}
	reference := bareName
	if g.Workload == "W3" {
		reference = bareHeldSystem().name
	}
	latency := g.Workload == "W6"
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
		bare := g.samples(g.counterpart(v.Name, reference))
		river, graphile := g.samples(g.counterpart(v.Name, riverName, riverTunedName)), g.samples(g.counterpart(v.Name, graphileModule, graphileTunedSystem().name))
		values := pick(v.Samples, m)
		fmt.Fprintf(b, "| %s | %s | %s - %s | %s | %s | %s | %s | %s | %s | %s | %s |\n", v.Name,
			number(median(values), digits), number(slices.Min(values), digits), number(slices.Max(values), digits),
			number(ratio(v.Samples, bare, m), 2), number(ratio(v.Samples, river, m), 2), number(ratio(v.Samples, graphile, m), 2),
			number(median(pick(v.Samples, wal)), 0), number(ratio(v.Samples, bare, wal), 2),
			number(median(pick(v.Samples, server)), 0), number(median(pick(v.Samples, client)), 0), g.remarks(v))
	}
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

// remarks formats the figures that only some workloads have.
func (g group) remarks(v variant) string {
	var list []string
	addRemark := func(format string, value float64) {
		if !math.IsNaN(value) {
			list = append(list, fmt.Sprintf(format, value))
		}
	}
	switch g.Workload {
	case "W3":
		addRemark("%.0f %% of the calls made a task", 100*median(pick(v.Samples, extra("created_share"))))
	case "W23":
		addRemark("the worker started %.0f %% of the tasks", 100*median(pick(v.Samples, extra("started_share"))))
	case "W18":
		addRemark("%.2f of the rate without keys", ratio(v.Samples, g.samples(pgqueueName), rate))
	case "W31":
		addRemark("%.0f/s up to the last completion", median(pick(v.Samples, extra("settled_per_second"))))
	case "W5":
		addRemark("%.0f/s up to the last completion", median(pick(v.Samples, extra("settled_per_second"))))
		addRemark("worker's peak memory %.0f MB", median(pick(v.Samples, extra("worker_peak_bytes")))/1e6)
	case "W6":
		addRemark("p99 %.2f ms", median(pick(v.Samples, extra("p99_ms"))))
		addRemark("tuned River p50 %.2f ms", median(pick(v.Samples, extra("peer_p50_ms"))))
		addRemark("p99 %.2f ms (WAL and CPU average both)", median(pick(v.Samples, extra("peer_p99_ms"))))
		addRemark("from the enqueue's return p50 %.2f ms", median(pick(v.Samples, extra("returned_p50_ms"))))
		addRemark("tuned River %.2f ms", median(pick(v.Samples, extra("peer_returned_p50_ms"))))
	case "W10":
		addRemark("p99 before %.2f ms", median(pick(v.Samples, extra("baseline_p99_ms"))))
		addRemark("beside the pruners %.2f ms", median(pick(v.Samples, extra("p99_ms"))))
	case "W11":
		for i, rate := range v.Samples[0].Windows {
			addRemark("%.0f/s", rate)
			addRemark("%.0f MB", v.Samples[0].Megabytes[i])
		}
	case "W12":
		addRemark("p50 %.2f ms", median(pick(v.Samples, extra("p50_ms"))))
		addRemark("p99 %.2f ms", median(pick(v.Samples, extra("p99_ms"))))
		addRemark("at most %.0f within a second", median(pick(v.Samples, extra("most_in_a_second"))))
	case "W13":
		addRemark("p99 %.2f s late", median(pick(v.Samples, extra("p99_s"))))
		addRemark("at most %.2f s", median(pick(v.Samples, extra("most_s"))))
		addRemark("p50 %.3f ms", median(pick(v.Samples, extra("p50_ms"))))
	case "W14":
		addRemark("known after p50 %.0f ms", median(pick(v.Samples, extra("p50_ms"))))
		addRemark("p99 %.0f ms", median(pick(v.Samples, extra("p99_ms"))))
		addRemark("%.1f queries a second", median(pick(v.Samples, extra("queries_per_second"))))
	case "W16":
		addRemark("late by p50 %.1f ms", median(pick(v.Samples, extra("p50_ms"))))
		addRemark("p99 %.1f ms", median(pick(v.Samples, extra("p99_ms"))))
	case "W17":
		for _, figure := range [][2]string{
			{"upper_quartile_rate", "upper quartile %.0f/s"},
			{"p99_ms", "p99 %.0f ms"}, {"last_to_first_minute", "last minute / first %.2f"}, {"table_mb", "tables %.0f MB"}, {"kept", "%.0f tasks kept"},
			{"retention_s", "retention %.0f s"}, {"pruning_lag_s", "pruning %.0f s behind"}, {"scrape_ms", "scrape %.0f ms"}, {"worker_peak_mb", "worker %.0f MB"},
		} {
			addRemark(figure[1], median(pick(v.Samples, extra(figure[0]))))
		}
	case "W20":
		addRemark("%.2f times one server's CPU", ratio(v.Samples, g.samples(oneServer), server))
		addRemark("coordinator %.1f%%", 100*median(pick(v.Samples, extra("coordinator_share"))))
	case "W15":
		addRemark("p99 of a task of another queue %.1f ms", median(pick(v.Samples, extra("p99_ms"))))
	case "W7":
		addRemark("keeps %.0f %%", 100*ratio(v.Samples, g.samples(v.Name+baselineSuffix), extra("handlers_per_second")))
	case "W24":
		list = liveSnapshotRemarks(v.Samples[0])
	case "W8", "W25":
		addRemark("last window %.0f/s", median(pick(v.Samples, lastWindow)))
		addRemark("keeps %.0f %%", 100*ratio(v.Samples, g.samples(v.Name+baselineSuffix), lastWindow))
	case "W9":
		system, _, _ := strings.Cut(v.Name, ", ")
		low, _ := growth(g, system)
		addRemark("%.0f %% of the rate with the fewest rows", 100*ratio(v.Samples, low, rate))
	}
	return strings.Join(list, ", ")
}

func (r report) targets(b *strings.Builder) {
	if len(r.Bars) == 0 {
		return
	}
	b.WriteString("\n## Targets\n\n| | | target | measured | |\n| --- | --- | --- | ---: | --- |\n")
	for _, t := range r.Bars {
		measured, verdict := "-", "not measured"
		if t.Measured != nil {
			measured, verdict = number(*t.Measured, 2), "missed"
			if t.Met {
				verdict = "met"
			}
		}
		fmt.Fprintf(b, "| %s | %s | %s | %s | %s |\n", t.Workload, t.What, t.Target, measured, verdict)
	}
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
