package main

import (
	"fmt"
	"slices"
	"strings"
)

func totalCPU(s sample) float64 { return client(s) + server(s) }

// featureTable writes a table of the workload interfaces.
func (g group) featureTable(b *strings.Builder) {
	fmt.Fprintf(b, "\n%s\n\n", g.Name)
	b.WriteString("| | per second | client us | server us | commits | connections | client MB | baseline | x its CPU | peer | x its CPU | x its server CPU | x its rate |\n")
	b.WriteString("| --- | ---: | ---: | ---: | ---: | ---: | ---: | --- | ---: | --- | ---: | ---: | ---: |\n")
	for _, v := range g.Variants {
		cells := []string{v.Name}
		for _, column := range []struct {
			measure
			digits int
		}{{rate, 0}, {client, 0}, {server, 0}, {extra("commits"), 3}, {extra("connections"), 0}, {extra("client_mb"), 0}} {
			cells = append(cells, number(median(pick(v.Samples, column.measure)), column.digits))
		}
		compare := func(name string, measures ...measure) {
			other := g.samples(name)
			if other == nil || name == v.Name {
				name, other = "-", nil
			}
			cells = append(cells, name)
			for _, m := range measures {
				cells = append(cells, number(ratio(v.Samples, other, m), 2))
			}
		}
		compare(v.Baseline, totalCPU)
		compare(v.Peer, totalCPU, server, rate)
		fmt.Fprintf(b, "| %s |\n", strings.Join(cells, " | "))
	}
}

// interfacesSummary writes the table of docs/reference/performance.md, if the workload interfaces has run.
func (r report) interfacesSummary(b *strings.Builder) {
	groups := slices.DeleteFunc(slices.Clone(r.Groups), func(g group) bool { return g.Workload != "interfaces" })
	if len(groups) == 0 {
		return
	}
	columns := []string{viaSQL, viaGo, viaPython, viaAsyncPython, viaDjango, viaNode, viaCLI, viaUI, riverTunedName, pgqueuerName, graphileModule}
	b.WriteString("\n## Client and server CPU of each interface, in us\n\n")
	fmt.Fprintf(b, "| Feature | %s |\n| --- |%s\n", strings.Join(columns, " | "), strings.Repeat(" ---: |", len(columns)))
	for _, g := range groups {
		cells := mapped(columns, func(name string) string {
			if name == viaSQL && g.samples(name) == nil {
				name = discardMany
			}
			return number(median(pick(g.samples(name), totalCPU)), 0)
		})
		fmt.Fprintf(b, "| %s | %s |\n", g.Name, strings.Join(cells, " | "))
	}
}
