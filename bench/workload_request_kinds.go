package main

// requestKindsWorkload measures enqueue throughput with various options, such as a window key or TaskOptions.Latest, compared with the
// benchmark's default request (see headline in requests.go).
func requestKindsWorkload() workload {
	return workload{"request-kinds", func(e *env) []group {
		var groups []group
		for _, p := range []producers{{1, 1}, {8, 8}} {
			g := group{Name: "kinds of request, " + p.String(), rounds: e.rounds}
			for _, s := range []system{
				pgqueueSystem(), pgqueueNoOptionsSystem(), pgqueueWindowSystem(), pgqueueSelectorSystem(), pgqueueLatestSystem(), riverSystem(), riverWindowSystem(),
			} {
				g.Variants = append(g.Variants, e.enqueueVariant(newKeysCell(s, p)))
			}
			groups = append(groups, g)
		}
		return append(groups, e.batchKinds("new", 0), e.batchKinds("held", bulk))
	}}
}

func (e *env) batchKinds(keys string, held int) group {
	g := group{Name: "kinds of request, batches of 1,000 " + keys + " keys, 1 connection", rounds: e.rounds}
	for _, s := range []system{pgqueueSystem(), pgqueueWindowSystem(), pgqueueLatestSystem()} {
		g.Variants = append(g.Variants, e.bulkVariant(s, producers{1, 1}, held))
	}
	return g
}
