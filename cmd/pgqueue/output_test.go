package main

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func TestPrintedValuesReadBack(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		d := time.Duration(r.Int64() >> r.IntN(50))
		if got, err := parse.Duration(formatAge(d)); err != nil || got > d || formatAge(got) != formatAge(d) {
			t.Fatalf("%q reads back as %v, %v", formatAge(d), got, err)
		}
		at := time.UnixMilli(r.Int64N(4e12))
		if got, err := parse.Time(formatTime(at)); err != nil || !got.Equal(at) {
			t.Fatalf("%q reads back as %v, %v", formatTime(at), got, err)
		}
	}
}

// A task that is cancelled while it waits for a signal keeps the deadline of that wait in RunAfter. That time can be in the future, but the
// task will not run, so it must not be shown as "due in ...".
func TestOnlyReadyTasksAreShownAsDue(t *testing.T) {
	for status, want := range map[pgqueue.TaskStatus]bool{pgqueue.Ready: true, pgqueue.Discarded: false} {
		got := (&app{out: &output{}}).details(pgqueue.TaskSummary{Status: status, RunAfter: time.Now().Add(time.Hour), PayloadStart: "{}"})
		if strings.HasPrefix(got, "due in") != want {
			t.Errorf("a %s task has the details %q", status, got)
		}
	}
}
