package main

import (
	"fmt"
	"math"
	"strings"
)

// bar is a performance target and this run's measurement for it.
type bar struct {
	Workload string   `json:"workload"`
	What     string   `json:"what"`
	Target   string   `json:"target"`
	Measured *float64 `json:"measured"` // nil if the run did not measure it
	Met      bool     `json:"met"`
}

// workloadBars has the function that lists each workload's targets.
var workloadBars = map[string]func(group, *targets){
	"W1": singleBars, "W2": duplicateBars, "W3": hotKeyBars, "W4": batchBars, "W5": drainBars, "W6": latencyBars,
	"W7": backlogBars, "W8": snapshotBars, "W9": historyBars, "W10": pruningBars, "W11": sustainedBars, "W12": resourceKeyBars,
	"W13": scheduleBars, "W14": awaitBars, "W15": groupBars, "W16": timerBars, "W17": steadyBars, "W18": fairnessBars,
	"W19": stepBars, "W20": citusBars, "W23": liveBars, "W24": liveSnapshotBars, "W25": keySnapshotBars,
	"W26": batchHandlerBars,
	"W27": sequenceBars,
	"W28": expiryBars,
	"W29": repairBars,
}

// bars compares what this run measured with the targets.
func bars(groups []group) []bar {
	var t targets
	for _, g := range groups {
		if list := workloadBars[g.Workload]; list != nil {
			t.group = g
			list(g, &t)
		}
	}
	return t.bars
}

// targets collects bars.
type targets struct {
	group group // the group that added bars belong to
	bars  []bar
}

func (t *targets) add(target, what string, value float64, met bool) {
	b := bar{Workload: t.group.Workload, What: t.group.Name + ": " + what, Target: target, Met: met}
	if !math.IsNaN(value) {
		b.Measured = &value
	}
	t.bars = append(t.bars, b)
}

func (t *targets) atLeast(target float64, what string, value float64) {
	t.add(fmt.Sprintf("at least %g", target), what, value, value >= target)
}

func (t *targets) atMost(target float64, what string, value float64) {
	t.add(fmt.Sprintf("at most %g", target), what, value, value <= target)
}

// ratioTo divides pgqueue's figure by another system's.
func (t *targets) ratioTo(other string, m measure) float64 {
	return ratio(t.group.samples(mine), t.group.samples(other), m)
}

func (t *targets) rateAtLeast(target float64, other string) {
	t.atLeast(target, "rate, pgqueue / "+other, t.ratioTo(other, rate))
}

func (t *targets) ratioAtMost(target float64, other string, m measure, what string) {
	t.atMost(target, what+", pgqueue / "+other, t.ratioTo(other, m))
}

// aheadOfPeers compares the rate of the headline request with that of the faster peer. It needs both.
func (t *targets) aheadOfPeers(target float64, river, graphile string) {
	t.atLeast(target, "headline rate, pgqueue / the faster peer", min(t.ratioTo(river, rate), t.ratioTo(graphile, rate)))
}

func singleBars(g group, t *targets) {
	t.rateAtLeast(0.75, limit)
	target := 2.0
	if strings.HasSuffix(g.Name, ", 1 connection") { // a single caller cannot share a commit in either system
		target = 1.3
	}
	t.rateAtLeast(target, peer)
	t.ratioAtMost(1.7, limit, wal, "WAL")
	switch g.Name {
	case newSingles + producers{1, 1}.String():
		t.aheadOfPeers(1, peer, graphileModule)
	case newSingles + producers{8, 8}.String():
		t.aheadOfPeers(1.5, peer, graphileModule)
	}
}

func duplicateBars(g group, t *targets) {
	t.rateAtLeast(0.75, limit)
	t.rateAtLeast(8, peer)
	t.atMost(1, "WAL bytes a call beyond the bare one's", median(pick(g.samples(mine), wal))-median(pick(g.samples(limit), wal)))
}

func hotKeyBars(g group, t *targets) {
	t.rateAtLeast(0.7, bareHeldSystem().name)
	t.rateAtLeast(2.5, peer)
}

func batchBars(g group, t *targets) {
	t.rateAtLeast(0.5, limit)
	t.rateAtLeast(1.3, peer)
	t.rateAtLeast(1.15, graphileModule)
	t.rateAtLeast(1.15, graphileSQLSystem().name)
	if strings.HasPrefix(g.Name, newBatches) && g.payload == 0 {
		t.aheadOfPeers(1, peer, graphileModule)
	}
}

func drainBars(g group, t *targets) {
	t.rateAtLeast(2.6, peerTuned)
	t.rateAtLeast(1.15, graphileModule)
	t.rateAtLeast(1.25, graphileTunedSystem().name)
	t.atLeast(1.3, "rate, "+forgetful+" / "+graphileTunedSystem().name, ratio(g.samples(forgetful), g.samples(graphileTunedSystem().name), rate))
	t.rateAtLeast(0.4, limit)
	t.atMost(60, "peak memory of the worker, MB", median(pick(g.samples(mine), extra("worker_peak_bytes")))/1e6)
}

func latencyBars(g group, t *targets) {
	if g.Name == alternating {
		for _, p := range []string{"p50", "p99"} {
			lead := func(s sample) float64 { return s.Extra[p+"_ms"] / s.Extra["peer_"+p+"_ms"] }
			t.atMost(1, p+", pgqueue / "+peerTuned, median(pick(g.samples(mine), lead)))
		}
		return
	}
	t.ratioAtMost(1, peerTuned, extra("p50_ms"), "p50")
	t.ratioAtMost(1, peerTuned, extra("p99_ms"), "p99")
	if g.Name == trickle {
		t.ratioAtMost(2, limit, extra("p50_ms"), "p50")
		return
	}
	t.ratioAtMost(1.5, limit, extra("p50_ms"), "p50")
	t.atMost(3, "p99, ms", median(pick(g.samples(mine), extra("p99_ms"))))
}

func backlogBars(g group, t *targets) {
	t.atLeast(0.95, "rate, with / alone", ratio(g.samples(mine), g.samples(mine+alone), extra("handlers_per_second")))
}

func snapshotBars(g group, t *targets) {
	t.atLeast(0.85, "rate of the last window, with / alone", ratio(g.samples(mine), g.samples(mine+alone), lastWindow))
	t.atLeast(0.85, "rate, last window / first", median(pick(g.samples(mine), lastWindow))/median(pick(g.samples(mine), firstWindow)))
}

func historyBars(g group, t *targets) {
	if g.Name != steadyEnqueue && !strings.HasPrefix(g.Name, "claim") {
		return
	}
	low, high := growth(g, mine)
	t.atLeast(0.8, "rate, most rows / fewest", ratio(high, low, rate))
}

func pruningBars(g group, t *targets) {
	t.atMost(2, "p99 beside the pruners / before", median(pick(g.samples(mine), extra("p99_ms")))/median(pick(g.samples(mine), extra("baseline_p99_ms"))))
}

func sustainedBars(g group, t *targets) {
	s := g.samples(mine)[0]
	middle, last := len(s.Windows)/2, len(s.Windows)-1
	t.atMost(1.1, "size of the tables, at the end / half-way", s.Megabytes[last]/s.Megabytes[middle])
	t.atLeast(0.8, "rate, second half / first", median(s.Windows[middle:])/median(s.Windows[:middle]))
}

func resourceKeyBars(g group, t *targets) {
	switch g.Name {
	case busyKey:
		t.atMost(5, "p50, ms", median(pick(g.samples(mine), extra("p50_ms"))))
		t.atMost(50, "p99, ms", median(pick(g.samples(mine), extra("p99_ms"))))
	case ratedKey:
		t.atMost(keyRate, "most within a second", median(pick(g.samples(mine), extra("most_in_a_second"))))
		t.atLeast(0.95, "share of what the rate allows", median(pick(g.samples(mine), extra("used"))))
	default:
		t.atLeast(0.45, "server CPU, without keys / each with a new one", ratio(g.samples(mine), g.samples(keyedTasks), server))
		t.atLeast(0.9, "server CPU, alone / beside those that wait", ratio(g.samples(mine), g.samples(besideWaiting), server))
	}
}

func scheduleBars(g group, t *targets) {
	switch g.Name {
	case manyDue:
		t.atMost(15, "the last one, seconds late", median(pick(g.samples(mine), extra("most_s"))))
	case fewDue:
		t.atMost(1, "p99, seconds late", median(pick(g.samples(mine), extra("p99_s"))))
	case nextTime:
		for _, v := range g.Variants {
			most := 0.3
			if v.Name == leapDay {
				most = 10
			}
			t.atMost(most, v.Name+", ms a call", median(pick(v.Samples, extra("p50_ms"))))
		}
	}
}

func awaitBars(g group, t *targets) {
	t.atMost(60, "p50 after the outcome, ms", median(pick(g.samples(mine), extra("p50_ms"))))
	t.atMost(20, "queries a second", median(pick(g.samples(mine), extra("queries_per_second"))))
}

func groupBars(g group, t *targets) {
	if g.Name == oneWorker {
		t.atLeast(0.85, "rate, members of one group / others", ratio(g.samples(grouped), g.samples(mine), rate))
		return
	}
	others := median(pick(g.samples(mine), rate))
	t.atLeast(min(1000, 0.8*others), "rate, members of one group", median(pick(g.samples(grouped), rate)))
}

func timerBars(g group, t *targets) {
	t.atMost(25, "p50 after the due time, ms", median(pick(g.samples(mine), extra("p50_ms"))))
}

func steadyBars(g group, t *targets) {
	own := func(name string) float64 { return median(pick(g.samples(mine), extra(name))) }
	t.rateAtLeast(2, peerTuned)
	graphile := graphileTunedSystem().name
	for _, b := range []struct {
		system string
		target float64
	}{{mine, 0.8}, {forgetful, 1.1}} {
		of, to := g.samples(b.system), g.samples(graphile)
		t.atLeast(b.target, "rate, "+b.system+" / "+graphile, ratio(of, to, rate))
		t.atLeast(b.target, "upper quartile of the rate, "+b.system+" / "+graphile, ratio(of, to, extra("upper_quartile_rate")))
	}
	t.atLeast(0.9, "rate, last minute / first", own("last_to_first_minute"))
	t.atMost(1.1, "peak table size, last quarter / second", own("table_growth"))
	t.atMost(50, "peak memory of the worker, MB", own("worker_peak_mb"))
	t.atMost(60, "pruning, seconds behind at the end", own("pruning_lag_s"))
	t.atMost(60, "archiving, seconds behind at the end", own("archiving_lag_s"))
}

func stepBars(g group, t *targets) {
	if g.Name != fiveSteps {
		t.rateAtLeast(0.95, mine+alone)
		return
	}
	t.rateAtLeast(1.5, dbosSystem(true).name)
	t.rateAtLeast(1.5, dbosSystem(false).name)
}

func liveBars(g group, t *targets) {
	t.aheadOfPeers(1.5, peerTuned, graphileTunedSystem().name)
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
