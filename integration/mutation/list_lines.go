package mutation

var lines = []Mutation{
	{
		Name:  "skipped tasks that keep their old key",
		Edits: []Edit{{"_skipped_tasks", "r.free > 0", "false"}},
		Tests: "TestS6_Listed",
	},
	{
		Name:  "backlog without workers passed task by task",
		Edits: []Edit{{"_neglected_heads", "if v_abandoned is not null", "if false"}},
		Tests: "TestS5_BacklogWithout",
	},
	{
		Name:  "limited batch that waits to fill",
		Edits: []Edit{{"_batch_due", " + v_blocked", ""}},
		Tests: "TestS5_BatchLarger",
	},
	{
		Name:  "proxies that are never forgotten",
		Edits: []Edit{{"_complete_wait_lists", "where l.proxy is not null", "where false"}, {"_wait_list_heads", "count(*) = 0", "true"}},
		Tests: "TestS22_KeysThatAreFullInTurn",
	},
	{
		Name:  "proxies that wait for each other",
		Edits: []Edit{{"_join_wait_lists", "p_capacities[v_index].wait_lists[i].proxy := null;", ""}, {"_wait_list_heads", "count(*) = 0", "true"}},
		Tests: "TestS22_KeysThatAreFullInTurn",
	},
	{
		Name:  "poll that forgets the peers who left their tasks to it",
		Edits: []Edit{{"_update_waiters", "p_state in ('busy', 'away') or", "v_change = 'leave' or"}},
		Tests: "TestS22_PollsFollow",
	},
	{
		Name:  "gate only for workers that listen",
		Edits: []Edit{{"poll", "poll.queue_slots, true)", "poll.queue_slots, poll.wait_for is not null)"}},
		Tests: "TestS24_",
	},
	{
		Name:  "slow polls that overlap",
		Edits: []Edit{{"_admit", "not v_alone and c.queued is null", "false"}},
		Tests: "TestS24_",
	},
	{
		Name:  "woken tasks that leave their line",
		Edits: []Edit{{"_wake_tasks", "p_keep_listed and", "false and"}},
		Tests: "TestS22_OverlappingClaims",
	},
	{
		Name:  "collision that blocks the tasks",
		Edits: []Edit{{"_record_stalls", "where n.key = any (p_stalled) or l.known is not false", ""}},
		Tests: "TestS22_CollisionWritesNothing",
	},
	{
		Name:  "sweep that wakes the tasks of a stalled key",
		Edits: []Edit{{"_check_wait_lists", " except select unnest(v_stalled)", ""}},
		Tests: "TestS23_",
	},
	{
		Name:  "lines of a stall forgotten",
		Edits: []Edit{{"_complete_wait_lists", "where r.stalls <> '{}'", "where false"}},
		Tests: "TestS23_",
	},
	{
		Name:  "lines without proxies",
		Edits: []Edit{{"_join_wait_lists", "v_list.proxy := v_task.id;", ""}},
		Tests: "TestS22_KeysThatAreFullInTurn",
	},
	{
		Name:  "backlog set aside task by task",
		Edits: []Edit{{"_admit", "if v_limit is not null", "if false"}},
		Tests: "TestS7_BacklogIsSetAsideInBulk",
	},
	{
		Name:  "woken task shown as blocked",
		Edits: []Edit{{"_blocked_by", "p_claimable is not true", "true"}},
		Tests: "TestS6_WokenTask",
	},
	{
		Name:  "woken task of another type that holds up its line",
		Edits: []Edit{{"_neglected_heads", "where h.claimable", "where false"}},
		Tests: "TestS2_WokenTask",
	},
	{
		Name:  "woken task that loses its slot to a new one",
		Edits: []Edit{{"_wait_list_heads", "p_now - interval '1 second'", "p_now"}},
		Tests: "TestS8_WokenTask",
	},
	{
		Name:  "unrecorded lines not searched",
		Edits: []Edit{{"_read_capacities", "if v_unknown is not null", "if false"}},
		Tests: "TestS8_UnrecordedLines",
	},
	{
		Name:  "stray tasks not searched",
		Edits: []Edit{{"_stray_tasks", "where not exists", "where false and not exists"}},
		Tests: "TestS8_UnrecordedLines",
	},
	{
		Name:  "unchecked holders dropped",
		Edits: []Edit{{"_read_capacities", "k.holders[n.checked + 1:] || ", ""}},
		Tests: "TestS1_ManyHolders",
	},
	{
		Name:  "rates that reopen only in a search",
		Edits: []Edit{{"_sweep_resource_keys", "s.cursors -> 'openings'", "null"}},
		Tests: "TestS14_BesideMany",
	},
	{
		Name:  "limited tasks that wake all workers",
		Edits: []Edit{{"_wake_waiter", "and c.exclusive is null", ""}},
		Tests: "TestL35_LimitedTasks",
	},
}
