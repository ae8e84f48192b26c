package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// fleetFigures are the rows of this workload's table. See fleetSample for the names.
var fleetFigures = []struct{ name, title string }{
	{"rest_cpu_ms", "At rest: server CPU, ms a second"},
	{"rest_connections", "At rest: connections"},
	{"rest_calls", "At rest: calls a second"},
	{"rest_pages", "At rest: pages a second"},
	{"rest_all_pages", "At rest: pages a second, with the catalog"},
	{"rest_transaction_ids", "At rest: transaction IDs a second"},
	{"rest_wal_bytes", "At rest: WAL bytes a second"},
	{"busy_tasks", "At 10 tasks a second: tasks sent a second"},
	{"busy_cpu_ms", "At 10 tasks a second: server CPU, ms a second"},
	{"busy_connections", "At 10 tasks a second: connections"},
	{"busy_calls", "At 10 tasks a second: calls a second"},
	{"task_cpu_ms", "Per task: server CPU, ms"},
	{"task_calls", "Per task: calls"},
	{"task_pages", "Per task: pages"},
	{"task_all_pages", "Per task: pages, with the catalog"},
	{"task_transaction_ids", "Per task: transaction IDs"},
	{"task_wal_bytes", "Per task: WAL bytes"},
}

// fleetTable writes the table of one of this workload's groups. Unlike the others, it has a row for each figure, and columns for the
// systems.
func (g group) fleetTable(b *strings.Builder) {
	var workers int
	_, _ = fmt.Sscanf(g.Name, fleetNameFormat, &workers) // fleetName made the name
	fmt.Fprintf(b, "\n%s. Figures per task exclude the cost at rest.\n\n|", g.Name)
	systems := []string{pgqueueName, riverName}
	for _, system := range systems {
		fmt.Fprintf(b, " | %s, 1 | %[1]s, %d | each added worker", system, workers)
	}
	b.WriteString(" | x River | lowest - highest |\n| --- |" + strings.Repeat(" ---: |", 3*len(systems)+2) + "\n")
	for _, figure := range fleetFigures {
		m := extra(figure.name)
		b.WriteString("| " + figure.title)
		for _, system := range systems {
			single, many := median(pick(g.samples(system+singleWorker), m)), median(pick(g.samples(system), m))
			fmt.Fprintf(b, " | %s | %s | %s", rounded(single), rounded(many), rounded((many-single)/float64(workers-1)))
		}
		own, peer := g.samples(pgqueueName), g.samples(riverName)
		low, high := math.NaN(), math.NaN()
		if each := ratios(own, peer, m); len(each) > 0 {
			low, high = slices.Min(each), slices.Max(each)
		}
		fmt.Fprintf(b, " | %s | %s - %s |\n", rounded(ratio(own, peer, m)), rounded(low), rounded(high))
	}
}

// rounded formats a value with as many decimals as its size calls for.
func rounded(value float64) string {
	switch size := math.Abs(value); {
	case size >= 100:
		return number(value, 0)
	case size >= 10:
		return number(value, 1)
	}
	return number(value, 2)
}
