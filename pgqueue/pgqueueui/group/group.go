// Package group formats the state of a task's group.
//
// It is an implementation detail of the CLI and web UI, exported only for compatibility. Do not use it in new
// code.
package group

import (
	"cmp"
	"context"
	"slices"

	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Deleted is the status of a member whose row is gone.
const Deleted pgqueue.TaskStatus = "DELETED"

// order is that of the states in what people read: first what went wrong, then what is waited for.
var order = []pgqueue.TaskStatus{pgqueue.Failed, pgqueue.Lost, pgqueue.Discarded, Deleted, pgqueue.Running, pgqueue.Ready, pgqueue.Successful}

// Group is what a task waits for, or has waited for.
type Group struct {
	// Members are in the order in which they joined.
	Members []pgqueue.MemberResult
}

// Read asks the database about the group of a task. A task that never waited for others has no members.
func Read(ctx context.Context, c *pgqueue.Client, id pgqueue.TaskID) (Group, error) {
	members, err := c.GroupResults(ctx, id)
	for i, m := range members {
		if m.Status == "" {
			members[i].Status = Deleted
		}
	}
	return Group{members}, err
}

// Count is how many members are in a state.
type Count struct {
	Status pgqueue.TaskStatus
	Number int
}

// Counts are those of all states that some member is in.
func (g Group) Counts() []Count {
	numbers := map[pgqueue.TaskStatus]int{}
	for _, m := range g.Members {
		numbers[m.Status]++
	}
	var counts []Count
	for _, status := range order {
		if n := numbers[status]; n > 0 {
			counts = append(counts, Count{status, n})
		}
	}
	return counts
}

// Ended is how many members have ended.
func (g Group) Ended() int {
	ended := 0
	for _, m := range g.Members {
		if m.Status != pgqueue.Ready && m.Status != pgqueue.Running {
			ended++
		}
	}
	return ended
}

// Unsuccessful are the members that have not succeeded, first those that never will, up to a limit.
func (g Group) Unsuccessful(limit int) []pgqueue.MemberResult {
	members := slices.DeleteFunc(slices.Clone(g.Members), func(m pgqueue.MemberResult) bool { return m.Status == pgqueue.Successful })
	slices.SortStableFunc(members, func(a, b pgqueue.MemberResult) int {
		return cmp.Compare(slices.Index(order, a.Status), slices.Index(order, b.Status))
	})
	return members[:min(limit, len(members))]
}

// Waits tells whether a task waits for its group.
func Waits(status pgqueue.TaskStatus, waitsFor *string) bool {
	return status == pgqueue.Ready && waits.Parse(waitsFor).OfGroup()
}

// State says what a task waits for of its group, or why it was discarded; empty for nothing.
func State(waitsFor *string) string {
	switch reason := waits.Parse(waitsFor); {
	case reason.Kind == waits.Member:
		return reason.Describe(pgqueue.Discarded)
	case reason.OfGroup():
		return reason.Describe(pgqueue.Ready)
	}
	return ""
}
