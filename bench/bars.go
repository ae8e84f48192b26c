package main

import (
	"fmt"
	"math"
	"strings"
)

// bar is a target of the project and what this run measured for it.
type bar struct {
	Workload string   `json:"workload"`
	What     string   `json:"what"`
	Target   string   `json:"target"`
	Measured *float64 `json:"measured"` // nil where the run has no figure for it
	Met      bool     `json:"met"`
}

// bars compares with the targets what of them this run measured.
func bars(groups []group) []bar {
	var list []bar
	add := func(g group, what string, value float64, atLeast bool, target float64) {
		b := bar{Workload: g.Workload, What: g.Name + ": " + what, Target: fmt.Sprintf("at most %g", target)}
		if atLeast {
			b.Target = fmt.Sprintf("at least %g", target)
		}
		if !math.IsNaN(value) {
			b.Measured = &value
			b.Met = value <= target
			if atLeast {
				b.Met = value >= target
			}
		}
		list = append(list, b)
	}
	// of compares the queue's figure with another's.
	of := func(g group, other string, m measure, atLeast bool, target float64, what string) {
		add(g, fmt.Sprintf("%s, pgqueue / %s", what, other), ratio(g.samples(mine), g.samples(other), m), atLeast, target)
	}
	for _, g := range groups {
		switch g.Workload {
		case "W1":
			of(g, limit, rate, true, 0.75, "rate")
			target := 2.0
			if strings.HasSuffix(g.Name, ", 1 connection") { // a caller who is alone waits for a commit of its own, here as there
				target = 1.3
			}
			of(g, peer, rate, true, target, "rate")
			of(g, limit, wal, false, 1.7, "WAL")
		case "W2":
			of(g, limit, rate, true, 0.75, "rate")
			of(g, peer, rate, true, 8, "rate")
			add(g, "WAL bytes a call beyond the bare one's", median(pick(g.samples(mine), wal))-median(pick(g.samples(limit), wal)), false, 1)
		case "W3":
			of(g, bareHeldSystem().name, rate, true, 0.7, "rate")
			of(g, peer, rate, true, 2.5, "rate")
		case "W4":
			of(g, limit, rate, true, 0.5, "rate")
			of(g, peer, rate, true, 1.3, "rate")
			of(g, graphileModule, rate, true, 1.15, "rate")
			of(g, graphileSQLSystem().name, rate, true, 1.15, "rate")
		case "W5":
			of(g, peerTuned, rate, true, 2.6, "rate")
			of(g, graphileModule, rate, true, 1.15, "rate")
			of(g, graphileTunedSystem().name, rate, true, 1.15, "rate")
			add(g, "rate, "+forgetful+" / "+graphileTunedSystem().name, ratio(g.samples(forgetful), g.samples(graphileTunedSystem().name), rate), true, 1.3)
			of(g, limit, rate, true, 0.4, "rate")
			add(g, "peak memory of the worker, MB", median(pick(g.samples(mine), extra("worker_peak_bytes")))/1e6, false, 60)
		case "W6":
			if g.Name == alternating {
				for _, p := range []string{"p50", "p99"} {
					lead := func(s sample) float64 { return s.Extra[p+"_ms"] / s.Extra["peer_"+p+"_ms"] }
					add(g, p+", pgqueue / "+peerTuned, median(pick(g.samples(mine), lead)), false, 1)
				}
				continue
			}
			of(g, peerTuned, extra("p50_ms"), false, 1, "p50")
			of(g, peerTuned, extra("p99_ms"), false, 1, "p99")
			if g.Name == trickle {
				of(g, limit, extra("p50_ms"), false, 2, "p50")
				continue
			}
			of(g, limit, extra("p50_ms"), false, 1.5, "p50")
			add(g, "p99, ms", median(pick(g.samples(mine), extra("p99_ms"))), false, 3)
		case "W10":
			add(g, "p99 beside the pruners / before", median(pick(g.samples(mine), extra("p99_ms")))/median(pick(g.samples(mine), extra("baseline_p99_ms"))), false, 2)
		case "W11":
			s := g.samples(mine)[0]
			middle, last := len(s.Windows)/2, len(s.Windows)-1
			add(g, "size of the tables, at the end / half-way", s.Megabytes[last]/s.Megabytes[middle], false, 1.1)
			add(g, "rate, second half / first", median(s.Windows[middle:])/median(s.Windows[:middle]), true, 0.8)
		case "W12":
			switch g.Name {
			case busyKey:
				add(g, "p50, ms", median(pick(g.samples(mine), extra("p50_ms"))), false, 5)
				add(g, "p99, ms", median(pick(g.samples(mine), extra("p99_ms"))), false, 50)
			case ratedKey:
				add(g, "most within a second", median(pick(g.samples(mine), extra("most_in_a_second"))), false, keyRate)
				add(g, "share of what the rate allows", median(pick(g.samples(mine), extra("used"))), true, 0.95)
			default:
				add(g, "server CPU, without keys / each with a new one", ratio(g.samples(mine), g.samples(keyedTasks), server), true, 0.45)
				add(g, "server CPU, alone / beside those that wait", ratio(g.samples(mine), g.samples(besideWaiting), server), true, 0.9)
			}
		case "W13":
			switch g.Name {
			case manyDue:
				add(g, "the last one, seconds late", median(pick(g.samples(mine), extra("most_s"))), false, 15)
			case fewDue:
				add(g, "p99, seconds late", median(pick(g.samples(mine), extra("p99_s"))), false, 1)
			case nextTime:
				for _, v := range g.Variants {
					most := 0.3
					if v.Name == leapDay {
						most = 10
					}
					add(g, v.Name+", ms a call", median(pick(v.Samples, extra("p50_ms"))), false, most)
				}
			}
		case "W14":
			add(g, "p50 after the outcome, ms", median(pick(g.samples(mine), extra("p50_ms"))), false, 60)
			add(g, "queries a second", median(pick(g.samples(mine), extra("queries_per_second"))), false, 20)
		case "W20":
			citusBars(g, add)
		case "W18":
			fairnessBars(g, add)
		case "W16":
			add(g, "p50 after the due time, ms", median(pick(g.samples(mine), extra("p50_ms"))), false, 25)
		case "W17":
			own := func(name string) float64 { return median(pick(g.samples(mine), extra(name))) }
			of(g, peerTuned, rate, true, 2, "rate")
			of(g, graphileTunedSystem().name, rate, true, 1, "rate")
			add(g, "rate, last minute / first", own("last_to_first_minute"), true, 0.9)
			add(g, "peak table size, last quarter / second", own("table_growth"), false, 1.1)
			add(g, "peak memory of the worker, MB", own("worker_peak_mb"), false, 50)
			add(g, "pruning, seconds behind at the end", own("pruning_lag_s"), false, 60)
			add(g, "archiving, seconds behind at the end", own("archiving_lag_s"), false, 60)
		case "W19":
			if g.Name != fiveSteps {
				of(g, mine+alone, rate, true, 0.95, "rate")
				continue
			}
			of(g, dbosSystem(true).name, rate, true, 1.5, "rate")
			of(g, dbosSystem(false).name, rate, true, 1.5, "rate")
		case "W15":
			if g.Name == oneWorker {
				add(g, "rate, members of one group / others", ratio(g.samples(grouped), g.samples(mine), rate), true, 0.85)
				continue
			}
			others := median(pick(g.samples(mine), rate))
			add(g, "rate, members of one group", median(pick(g.samples(grouped), rate)), true, min(1000, 0.8*others))
		case "W7":
			add(g, "rate, with / alone", ratio(g.samples(mine), g.samples(mine+alone), extra("handlers_per_second")), true, 0.95)
		case "W8":
			add(g, "rate of the last window, with / alone", ratio(g.samples(mine), g.samples(mine+alone), lastWindow), true, 0.85)
			add(g, "rate, last window / first", median(pick(g.samples(mine), lastWindow))/median(pick(g.samples(mine), firstWindow)), true, 0.85)
		case "W9":
			if g.Name != steadyEnqueue && !strings.HasPrefix(g.Name, "claim") {
				continue
			}
			low, high := growth(g, mine)
			add(g, "rate, most rows / fewest", ratio(high, low, rate), true, 0.8)
		}
	}
	return list
}

const (
	mine      = "pgqueue"
	forgetful = "pgqueue, retention 0"
	peer      = "River"
	peerTuned = "River, tuned"
	limit     = "bare"
)

// growth returns the samples of a system with the fewest and with the most rows.
func growth(g group, system string) (low, high []sample) {
	for _, v := range g.Variants {
		if !strings.HasPrefix(v.Name, system+", ") {
			continue
		}
		if low == nil {
			low = v.Samples
		}
		high = v.Samples
	}
	return low, high
}
