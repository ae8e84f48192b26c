package mutation

// batchHandlers lists mutations of claiming and reclaiming batches.
var batchHandlers = []Mutation{
	{
		Name:  "partial batch that does not wait",
		Edits: []Edit{{"_plan_batch_claim", "c.stop_at := c.max_tasks;", ""}},
		Tests: "TestY2_",
	},
	{
		Name:  "crash that costs a whole batch its attempts",
		Edits: []Edit{{"_reap_tasks", "o.name = any (p_lease.batch_names)", "false"}},
		Tests: "TestY4_Poison",
	},
	{
		Name:  "suspects in a batch with new tasks",
		Edits: []Edit{{"_separate_suspects", "v_tasks, v_unclaimed)", "v_tasks, null)"}},
		Tests: "TestY4_Poison",
	},
}

// keyRaces lists mutations that make a batch, or another call on its keys, combine facts from different moments.
var keyRaces = []Mutation{
	{
		Name:  "batch that overlooks a key's row that was deleted after its snapshot",
		Edits: []Edit{{"_take_batch_keys", "if p_fixed_snapshot then", "if false then"}},
		Tests: "TestB1_I3_OldKey",
	},
	{
		Name: "batch that links a window to the holder from before its wait",
		Edits: []Edit{
			{"_take_batch_keys", "v_links bytea[];", "v_links bytea[]; v_early pgqueue._key_state[];"},
			{"_take_batch_keys", "v_lock_start := pgqueue._now();", `v_lock_start := pgqueue._now();
				v_early := array(select k from pgqueue._key_states(p_namespace, p_lock_keys, p_windows, v_lock_start) k);
				perform set_config('mutation.early', v_early::text, true);`},
			{"_batch_duplicates", "if v_ordered then", `if (s.window_task).task_id = p_ids[s.ordinal] then
				s.holder := ((current_setting('mutation.early')::pgqueue._key_state[])[s.ordinal]).holder;
				end if;
				if v_ordered then`},
		},
		Tests: "TestB3_C1_HolderEndsWhileTheWindowIsLocked",
	},
	{
		Name:  "batch that links a window that it has not acquired",
		Edits: []Edit{{"_batch_duplicates", "elsif (s.window_task).task_id = p_ids[s.ordinal] then", "elsif s.expires_at is not null then"}},
		Tests: "TestA5_ReceiptDescribesOneMoment",
	},
	{
		Name:  "batch that answers a repeated link from a later moment",
		Edits: []Edit{{"_batch_duplicates", "v_receipt := v_receipts[v_first];", "continue;"}},
		Tests: "TestB1_RepeatedLinkBeforeNewHolder",
	},
	{
		Name:  "batch that answers an item before an earlier one with its window key",
		Edits: []Edit{{"_batch_duplicates", "lag(i.ordinal) over same_window", "null::integer"}},
		Tests: "TestB1_WindowExpiresBehindAnEarlierItem",
	},
	{
		Name: "batch that reads a holder's policy after the holder",
		Edits: []Edit{{"_batch_duplicates", "v_links[s.ordinal] := s.holder_policy_hash;", `perform pgqueue._now();
			select pgqueue._policy_hash(t.max_attempts, t.policy) into s.holder_policy_hash
			from pgqueue.task t where t.namespace = p_namespace and t.id = s.holder_id;
			v_links[s.ordinal] := s.holder_policy_hash;`}},
		Tests: "TestA5_ReceiptDescribesOneMoment",
	},
	{
		Name:  "batch whose windows start before its tasks",
		Edits: []Edit{{"_batch", "coalesce(v_now, pgqueue._now())", "pgqueue._now()"}},
		Tests: "TestW2_WindowStartsWithItsTask",
	},
	{
		Name:  "policy drift from a later version of the holder",
		Edits: []Edit{{"_handle_duplicate", "p_holder.run_after)) is true", "p_holder.run_after)) is not null"}},
		Tests: "TestA5_ReceiptDescribesOneMoment",
	},
	{
		Name: "heir of a key read after the window's task",
		Edits: []Edit{{"_window_receipt", "if p_fixed_snapshot and p_state.expires_at", `if not p_state.pending then
			select k.heir_id into v_holder from pgqueue._key_states(p_namespace, array[r.lock_key], array[r.window_hash], v_now) k;
			end if;
			if p_fixed_snapshot and p_state.expires_at`}},
		Tests: "TestA5_ReceiptDescribesOneMoment",
	},
	{
		Name: "forget_window that misses an uncommitted window",
		Edits: []Edit{{"forget_window", "if num_nulls(forget_window.task_name, forget_window.window_key) > 0 then",
			"if not exists (select from pgqueue.unique_window w where w.namespace = v_namespace) then"}},
		Tests: "TestW8_ForgetWaitsForAnUncommittedWindow",
	},
	{
		Name: "forget_window that misses a window opened after its snapshot",
		Edits: []Edit{{"forget_window", "if num_nulls(forget_window.task_name, forget_window.window_key) > 0 then",
			"if not exists (select from pgqueue.unique_window w where w.namespace = v_namespace) then"}},
		Tests: "TestW8_ForgetFailsForAWindowOpenedAfterItsSnapshot",
	},
	{
		Name:  "wait behind another waiter taken for a table lock",
		Edits: []Edit{{"_waited_for_row", "l.locktype = 'tuple'", "false"}},
		Tests: "TestA16_NoWaitBehindAnotherWaiter",
	},
	{
		Name:  "retry that names the holder from before its wait",
		Edits: []Edit{{"retry", "if not v_retried.holds_key then", "if false then"}},
		Tests: "TestL7_HolderEndsDuringTheRetry",
	},
	{
		Name:  "retry that runs a task beside itself",
		Edits: []Edit{{"_revive", "v_retried.key_holder_id = p_task_id", "false"}},
		Tests: "TestL7_RetryDoesNotNameItsOwnTask",
	},
}
