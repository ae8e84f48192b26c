package main

import (
	"slices"
	"testing"
)

func TestTaskTimesVaryAndRepeat(t *testing.T) {
	payloads := timedPayloads(busyTaskTime, 0, 6000)
	var found [6]int // in steps of 200 ms
	for _, p := range payloads {
		if p.Millis < 400 || p.Millis >= 1600 {
			t.Fatalf("task %d takes %s", p.Number, p.duration())
		}
		found[(p.Millis-400)/200]++
	}
	if slices.Min(found[:]) < 900 || slices.Max(found[:]) > 1100 {
		t.Errorf("the times are not uniform: %v", found)
	}
	if !slices.Equal(payloads[100:200], timedPayloads(busyTaskTime, 100, 100)) {
		t.Error("the same tasks got other times")
	}
}
