package mutation

// expiry lists mutations of the code that enforces a task's expiry time.
var expiry = []Mutation{
	{
		Name:  "start at the instant of expiry",
		Edits: []Edit{{"_past_expiry", "<= p_time", "< p_time"}},
		Tests: "TestX1_",
	},
	{
		Name:  "task prefetched just before its expiry",
		Edits: []Edit{{"_expires_soon", "interval '5 seconds'", "interval '0'"}},
		Tests: "TestX1_",
	},
	{
		Name:  "retry planned beyond the expiry",
		Edits: []Edit{{"_end_tasks", "greatest(i.run_after, p_now)", "p_now"}},
		Tests: "TestX2_",
	},
	{
		Name:  "new task beside an expired one that is running",
		Edits: []Edit{{"_take_expired_key", "case when taken then v_maybe_running[1] end", "null"}},
		Tests: "TestX3_",
	},
	{
		Name:  "cancelled holder takes a request",
		Edits: []Edit{{"_holder", "else '-infinity' end", "end"}},
		Tests: "TestX3_",
	},
	{
		Name:  "cancelled holder takes a request of a batch",
		Edits: []Edit{{"_key_states", "o.expires_at else '-infinity' end", "o.expires_at end"}},
		Tests: "TestX3_",
	},
	{
		Name:  "retried task beside a cancelled one that is running",
		Edits: []Edit{{"_reacquire_key", "running := v_expired.running;", ""}},
		Tests: "TestX3_",
	},
	{
		Name:  "follower supersedes a retried task without LATEST",
		Edits: []Edit{{"_end_tasks", "and o.requested_at is not null", ""}},
		Tests: "TestX3_",
	},
	{
		Name:  "expired task that gives up its key and stays due",
		Edits: []Edit{{"_take_expired_key", "greatest(t.run_after, t.expires_at)", "t.run_after"}},
		Tests: "TestX3_",
	},
}
