package states

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// maxRows limits the rows of [Counts.Table].
const maxRows = 10

// Counts has the number of tasks by type and state.
type Counts map[string]map[pgqueue.TaskStatus]int64

// Add adds n tasks of a type in a state.
func (c Counts) Add(taskName string, state pgqueue.TaskStatus, n int64) {
	if c[taskName] == nil {
		c[taskName] = map[pgqueue.TaskStatus]int64{}
	}
	c[taskName][state] += n
}

// Table is the layout of [Counts] for display.
type Table struct {
	// States are the columns.
	States []pgqueue.TaskStatus
	Rows   []Row
}

// Row has a type's number of tasks in each of Table.States.
type Row struct {
	TaskName string
	Tasks    []int64
}

// Table returns a row for each type, most frequent first, and a column for each state that occurs. With more than 10 types, the tenth row
// adds up all the remaining ones.
func (c Counts) Table() Table {
	ofType, ofState := map[string]int64{}, map[pgqueue.TaskStatus]int64{}
	for name, counts := range c {
		for state, n := range counts {
			ofType[name] += n
			ofState[state] += n
		}
	}
	names := slices.SortedFunc(maps.Keys(c), func(x, y string) int { return cmp.Or(cmp.Compare(ofType[y], ofType[x]), cmp.Compare(x, y)) })
	t := Table{States: slices.DeleteFunc(slices.Clone(All), func(s pgqueue.TaskStatus) bool { return ofState[s] == 0 })}
	for i, name := range names {
		if i < maxRows {
			t.Rows = append(t.Rows, Row{name, make([]int64, len(t.States))})
		}
		for column, state := range t.States {
			t.Rows[len(t.Rows)-1].Tasks[column] += c[name][state]
		}
	}
	if len(names) > maxRows {
		t.Rows[maxRows-1].TaskName = fmt.Sprintf("(%d other types)", len(names)-maxRows+1)
	}
	return t
}
