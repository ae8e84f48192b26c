package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// preview counts the tasks by type and state, and shows the newest.
func (s *sweep) preview(ctx context.Context, ids []pgqueue.TaskID) error {
	p := s.app.newProgress(int64(len(ids)))
	defer p.end()
	counts := map[string]map[pgqueue.TaskStatus]int64{}
	var found int64
	err := summaries(ctx, s.client, ids, func(tasks []pgqueue.TaskSummary) error {
		for _, t := range tasks {
			if counts[t.Name] == nil {
				counts[t.Name] = map[pgqueue.TaskStatus]int64{}
			}
			counts[t.Name][t.Status]++
		}
		found += int64(len(tasks))
		p.show(fmt.Sprintf("%d of %d counted by type", found, len(ids)), found)
		return nil
	})
	p.end()
	if err != nil {
		return err
	}
	if missing := int64(len(ids)) - found; missing > 0 {
		s.app.note(plural(missing, "task") + " not found")
	}
	if found == 0 {
		return nil
	}
	s.app.printf("%s to %s:\n\n", plural(found, "task"), s.verb)
	s.app.printCounts(counts)
	const shown = 5
	if found > shown {
		s.app.printf("\nFirst matches:\n\n")
	} else {
		s.app.printf("\n")
	}
	return s.app.printTaskTable(ctx, s.client, ids[:min(shown, len(ids))])
}

// printCounts prints a row for each of the most frequent types, with a column for each state that occurs.
func (a *app) printCounts(counts map[string]map[pgqueue.TaskStatus]int64) {
	sum := func(of map[pgqueue.TaskStatus]int64) (total int64) {
		for _, n := range of {
			total += n
		}
		return total
	}
	names := slices.SortedFunc(maps.Keys(counts), func(x, y string) int {
		return cmp.Or(cmp.Compare(sum(counts[y]), sum(counts[x])), cmp.Compare(x, y))
	})
	const most = 10
	if len(names) > most {
		rest := fmt.Sprintf("(%d other types)", len(names)-most+1)
		others := map[pgqueue.TaskStatus]int64{}
		for _, name := range names[most-1:] {
			for status, n := range counts[name] {
				others[status] += n
			}
		}
		names = append(names[:most-1], rest)
		counts[rest] = others
	}
	head, rows := []string{"TASK"}, make([][]string, len(names))
	for i, name := range names {
		rows[i] = []string{name}
	}
	for _, status := range allStatuses {
		if !slices.ContainsFunc(names, func(name string) bool { return counts[name][status] > 0 }) {
			continue
		}
		head = append(head, string(status))
		for i, name := range names {
			rows[i] = append(rows[i], strconv.FormatInt(counts[name][status], 10))
		}
	}
	table(a.out, head, rows)
}
