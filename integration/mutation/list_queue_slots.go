package mutation

// queueSlots lists mutations of a worker's limits per queue.
var queueSlots = []Mutation{
	{
		Name:  "queue slots that replacements exceed",
		Edits: []Edit{{"_screen_claim", "c.suspect_floor, v_wanted", "c.suspect_floor, c.remaining"}},
		Tests: "TestL39_PollKeepsToQueueSlots",
	},
	{
		Name:  "queue slots that do not change a worker's peers",
		Edits: []Edit{{"_leave_full_queues", "bit_xor(hashtextextended(s.key, 0)), 0)", "0, 0)"}},
		Tests: "TestL39_FullQueueWakesOthers",
	},
	{
		Name:  "poll that fills a queue and overlooks a dead waiter",
		Edits: []Edit{{"_leave_full_queues", "null, v_routine and", "null, false and"}},
		Tests: "TestL35_L39_DeadWorkerCostsOnePoll",
	},
}
