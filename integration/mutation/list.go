package mutation

import "slices"

// All lists every mutation. Each is a mistake that a maintainer could make in one line of a function.
var All = append([]Mutation{
	{
		Name: "takeover without a look at the holder's status",
		Edits: []Edit{
			{"_transfer_key", "and t.status in ('READY', 'RUNNING');", "and false;"},
			{"_transfer_key", "and t.status in ('READY', 'RUNNING'));", "and false);"},
		},
		Tests: "TestA14_RetriedHolderIsNotLocked",
	},
	{
		Name:  "holder locked at READ COMMITTED",
		Edits: []Edit{{"_enqueue", "return v_holder.receipt;", "perform from pgqueue.task t where t.namespace = p_namespace and t.id = v_holder.task_id for share; return v_holder.receipt;"}},
		Tests: "TestA13_",
	},
	{
		Name:  "transaction time instead of the clock",
		Edits: []Edit{{"_now", "clock_timestamp()", "now()"}},
		Tests: "TestW2_ClockTimestamp",
	},
	{
		Name:  "queue forgotten in the derived key",
		Edits: []Edit{{"_derived_key", "jsonb_build_array(p_namespace, p_task_name, coalesce(p_queue, 'default'), ", "jsonb_build_array(p_namespace, p_task_name, "}},
		Tests: "TestA8_",
	},
	{
		Name:  "task name forgotten in the active key",
		Edits: []Edit{{"_lock_key", `p_task_name || E'\x01' || p_active_key`, "p_active_key"}},
		Tests: "TestA9_",
	},
	{
		Name:  "task name forgotten in the window key",
		Edits: []Edit{{"_window_key", `p_task_name || E'\x02' || p_window_key`, "p_window_key"}},
		Tests: "TestW7_",
	},
	{
		Name:  "key released by key alone",
		Edits: []Edit{{"_free_keys", "and l.task_id = e.task_id and l.beside is null", "and l.beside is null"}},
		Tests: "TestA19_",
	},
	{
		Name:  "key released by a failed attempt with attempts left",
		Edits: []Edit{{"_to_release", "p_status not in ('READY', 'RUNNING')", "true"}},
		Tests: "TestA2_",
	},
	{
		Name:  "closed window instead of half open",
		Edits: []Edit{{"_window_receipt", "v_now < p_state.expires_at", "v_now <= p_state.expires_at"}},
		Tests: "TestW2_HalfOpen",
	},
	{
		Name:  "expired window taken without comparing whose it was",
		Edits: []Edit{{"_take_window", " and (w.expires_at <= v_now) is true", ""}},
		Tests: "TestC5_",
	},
	{
		Name:  "priority forgotten in the fingerprint",
		Edits: []Edit{{"_fingerprint", " coalesce(p_request.priority, 0),", ""}},
		Tests: "TestW5_",
	},
	{
		Name:  "receipt of a duplicate with the caller's queue",
		Edits: []Edit{{"_holder", "'REUSED', 'ACTIVE', false, t.queue,", "'REUSED', 'ACTIVE', false, 'default',"}},
		Tests: "TestA5_",
	},
	{
		Name: "task dated before its key was taken",
		Edits: []Edit{
			{"_enqueue", "\n\tv_now := pgqueue._now();\n\tif (v_now", "\n\tv_now := coalesce(v_id_time, pgqueue._now());\n\tif (v_now"},
		},
		Tests: "TestA16_CreatedAfterTheWait",
	},
	{
		Name:  "locked table taken for a held key",
		Edits: []Edit{{"_waited_for_row", "p_context ~ ", "true or p_context ~ "}},
		Tests: "TestA16_TableLock",
	},
	{
		Name:  "duplicate that notifies",
		Edits: []Edit{{"enqueue_unique", "if v_receipt.disposition = 'CREATED' then", "if v_receipt.task_id is not null then"}},
		Tests: "TestA6_",
	},
	{
		Name:  "no probe of the holder at REPEATABLE READ",
		Edits: []Edit{{"_handle_duplicate", "elsif p_fixed_snapshot and pgqueue._changed_since_snapshot", "elsif false and pgqueue._changed_since_snapshot"}},
		Tests: "TestIsolation",
	},
	{
		Name:  "no probe of the window at REPEATABLE READ",
		Edits: []Edit{{"_window_receipt", "if p_fixed_snapshot and p_state.expires_at is not null and", "if false and"}},
		Tests: "TestI8_",
	},
	{
		Name:  "probe that keeps its lock",
		Edits: []Edit{{"_changed_since_snapshot", "raise exception using errcode = 'PQP00', message = 'probe done';", "return false;"}},
		Tests: "TestI2_",
	},
	{
		Name:  "fresh read that believes in any holder",
		Edits: []Edit{{"_guarded_enqueue", "if v_fresh.task_id = (v_receipt.error_detail ->> 'holder_id')::uuid then", "if v_fresh is not null then"}},
		Tests: "TestFreshRead",
	},
	{
		Name:  "no second look at a row that was written to meanwhile",
		Edits: []Edit{{"complete_many", "end) = 'LEASE_LOST' then", "end) is not null then"}},
		Tests: "TestCompleteManyWaits",
	},
	{
		Name:  "worker that claims what it can't run",
		Edits: []Edit{{"_claim_queue", "p_now and (t.name = any (p_task_names) and ", "p_now and ("}},
		Tests: "TestL13_ClaimPassesOtherTypes",
	},
	{
		Name:  "claims that ignore capabilities",
		Edits: []Edit{{"_is_capable", "then null else", "then true else"}},
		Tests: "TestP5_ClaimsSkipOtherKeys",
	},
	{
		Name:  "envelopes that are compared as they are",
		Edits: []Edit{{"_comparable", "pgqueue._envelope_digest(p_value)", "p_value"}},
		Tests: "TestP4_SameAnswersAsWithoutCodec",
	},
	{
		Name:  "position that forgets transactions in progress",
		Edits: []Edit{{"_load_position", "least(p.searched_from - (p_now - p.searched_from), v_since)", "v_since"}},
		Tests: "TestL33_LateCommit",
	},
	{
		Name:  "position that misses woken tasks",
		Edits: []Edit{{"_add_arrivals", "t.requeued_at >= p_since", "false"}},
		Tests: "TestL33_SameTasks",
	},
	{
		Name:  "position that a locked task holds back",
		Edits: []Edit{{"_advance_ranges", "t.xmax not in ('0', t.xmin)", "false"}},
		Tests: "TestL32_PositionSkips",
	},
	{
		Name:  "notifications turned off for workers of other types",
		Edits: []Edit{{"_set_polling", "not p_polling or p_task_names is null or not exists", "true or not exists"}},
		Tests: "TestNotificationsForOtherTypes",
	},
	{
		Name:  "session forgotten with its end",
		Edits: []Edit{{"_unused_leases", "t.lease_id between l.id and l.id", "false"}},
		Tests: "TestL15_",
	},
	{
		Name:  "reaper that reads sessions which have ended",
		Edits: []Edit{{"reap_lost", "l.closed_at is null and ", ""}},
		Tests: "TestReaper",
	},
	{
		Name:  "lease number forgotten in complete",
		Edits: []Edit{{"complete", " and t.lease_number = complete.lease_number", ""}},
		Tests: "TestLeaseNumber",
	},
	{
		Name: "batch that takes its keys in no order",
		Edits: []Edit{
			{"_take_keys", "(key, id) order by i.key", "(key, id) order by i.id"},
			{"_insert_keys", "order by i.key;", "order by i.id;"},
		},
		Tests: "TestB4_StaleKeyVanishes|TestB4_Case45_OppositeOrders",
	},
	{
		Name:  "batch IDs whose suffixes have too few random bits",
		Edits: []Edit{{"_batch_ids", "::bit(30)::integer", "::bit(16)::integer"}},
		Tests: "TestBatch_IDSuffixesAreRandom",
	},
	{
		Name:  "type ignored by a single enqueue",
		Edits: []Edit{{"_enqueue", "and t.name = r.task_name;", "and false;"}},
		Tests: "TestD1_B3_",
	},
	{
		Name:  "types ignored by a batch",
		Edits: []Edit{{"_resolve_all", "t.name = v_name", "false"}},
		Tests: "TestD1_B3_",
	},
	{
		Name:  "type of a batch's first request applied to the others",
		Edits: []Edit{{"_resolve_all", "r.task_name is distinct from v_name", "false"}},
		Tests: "TestB1_B3_SameReceiptsAsSingleCalls",
	},
	{
		Name:  "attempts of a task that was LOST left behind when it is deleted",
		Edits: []Edit{{"_complete_and_delete", " or t.counted is not null", ""}},
		Tests: "TestM3_",
	},
	{
		Name:  "batch that inserts a task without its key",
		Edits: []Edit{{"_take_batch_keys", " and (i.lock_key is null or i.got_key)", ""}},
		Tests: "TestB4_BatchAndSingleWithBothKeys",
	},
	{
		Name:  "batch that takes a key out of order",
		Edits: []Edit{{"_take_keys", "on conflict (namespace, key) do update set task_id = l.task_id where l.task_id = excluded.task_id", "on conflict do nothing"}},
		Tests: "TestB4_ComesBack",
	},
	{
		Name:  "retry beside a newer task that the key does not know of",
		Edits: []Edit{{"_join_key", "array_remove(l.beside, p_task_id) || p_task_id", "l.beside"}},
		Tests: "TestL7_",
	},
	{
		Name:  "failed attempt that overwrites what another session has just written",
		Edits: []Edit{{"fail_many", "perform pgqueue._lock_tasks(v_namespace, fail_many.task_ids, fail_many.lease_numbers);", ""}},
		Tests: "TestLinearizable$",
	},
	{
		Name:  "key's length counted in characters",
		Edits: []Edit{{"_resolve", "octet_length(r.active_key)", "length(r.active_key)"}},
		Tests: "TestK_",
	},
	{
		Name: "stale keys released although their task waits",
		Edits: []Edit{
			{"_release_stale_keys", "and t.id = k.task_id and t.status in ('READY', 'RUNNING'))", "and t.id = k.task_id and t.status = 'RUNNING')"},
			{"_delete_stale_keys", "i.id and t.status in ('READY', 'RUNNING')", "i.id and t.status = 'RUNNING'"},
		},
		Tests: "TestA11_ReleaseStale",
	},
	{
		Name:  "chore that two sessions do at once",
		Edits: []Edit{{"_lock_job", "\n\t\tfor update skip locked", ""}},
		Tests: "TestM1_OneAtATime",
	},
	{
		Name:  "pruning that reads the kept tasks",
		Edits: []Edit{{"_prune_history", "t.finished_at between v_kind.oldest and v_kind.cutoff", "t.finished_at - v_kind.cutoff <= '0'"}},
		Tests: "TestM1_ManyKeptTasks",
	},
	{
		Name:  "archived task loses its progress",
		Edits: []Edit{{"_archive", "from moved t;", "from moved t; update pgqueue.task_history set progress = null;"}},
		Tests: "TestM4_ArchivedTasksLookTheSame",
	},
	{
		Name:  "retry misses a task that is being archived",
		Edits: []Edit{{"_reopen", "exit when found;", "exit when found; return false;"}},
		Tests: "TestM4_ChangeDuringArchiving",
	},
	{
		Name:  "outcome counted twice",
		Edits: []Edit{{"_new_tally", "case when p_counted is not true then p_finished_at end", "p_finished_at"}},
		Tests: "TestM5_CountsAreExact",
	},
	{
		Name:  "histogram replaced instead of merged",
		Edits: []Edit{{"_apply_tallies", "s.ran || excluded.ran", "excluded.ran"}},
		Tests: "TestM5_StatisticsOutliveTasks",
	},
	{
		Name:  "queue's retention before the type's",
		Edits: []Edit{{"_retention", "y.retention, q.retention", "q.retention, y.retention"}},
		Tests: "TestM2_",
	},
	{
		Name:  "key of a task that is deleted as it completes",
		Edits: []Edit{{"_complete_and_delete", "'SUCCESSFUL', t.lease_id", "t.status, t.lease_id"}},
		Tests: "TestM3_KeepNothing",
	},
	{
		Name:  "search path left to the caller",
		Edits: []Edit{{"enqueue_unique", "\n SET search_path TO 'pg_catalog', 'pg_temp'", ""}},
		Tests: "TestR2_HostilePath",
	},
	{
		Name:  "grant for one namespace that holds in all",
		Edits: []Edit{{"_authorized_caller", "g.namespace in ('', p_namespace)", "true"}},
		Tests: "TestR1_OneNamespace",
	},
	{
		Name:  "no look at the caller's namespaces",
		Edits: []Edit{{"_authorized", "when has_type_privilege('public', 'pgqueue._namespaced_grants'::regtype::oid, 'usage')", "when false"}},
		Tests: "TestR1_NothingLeaksFromAnotherNamespace",
	},
	{
		Name:  "producer that may look",
		Edits: []Edit{{"_grant_covers", "group_results, pending_holder", "group_results,get_task,pending_holder"}},
		Tests: "TestR1_FunctionsByRole",
	},
	{
		Name:  "code that a server's upkeep runs may call",
		Edits: []Edit{{"_reject_restricted_operation", "unlisten \"pgqueue\";", ""}},
		Tests: "TestR3_FunctionsOfTheBound$",
	},
	{
		Name:  "the look for upkeep stays in the transaction",
		Edits: []Edit{{"_reject_restricted_operation", "raise exception 'taken back';", ""}},
		Tests: "TestI9_PreparedEnqueue",
	},
	{
		Name:  "an outcome notifies before PREPARE TRANSACTION",
		Edits: []Edit{{"_notify", "current_setting('max_prepared_transactions') <> '0'", "false"}},
		Tests: "TestI9_PreparedOutcomes",
	},
	{
		Name:  "a caller's immediate constraints send the notification early",
		Edits: []Edit{{"_defer_notification", "set constraints pgqueue.notify_at_commit deferred;", ""}},
		Tests: "TestI9_EndsOfTransactions",
	},
	{
		Name:  "places taken by tasks that run no longer",
		Edits: []Edit{{"_read_capacities", "o.status = 'RUNNING' and", ""}},
		Tests: "TestS3_",
	},
	{
		Name: "two claims that decide about one resource key",
		Edits: []Edit{{"_take_resource_keys", "for no key update skip locked", ""},
			{"_await_resource_keys", "for no key update skip locked", ""}},
		Tests: "TestS1_ManyWorkers",
	},
	{
		Name:  "limits of the class forgotten",
		Edits: []Edit{{"_read_capacities", "pgqueue._key_class(a.key)", "null"}},
		Tests: "TestS11_",
	},
	{
		Name:  "waiting counted as an attempt",
		Edits: []Edit{{"_join_wait_lists", "set claimable = false,", "set attempt = t.attempt + 1, claimable = false,"}},
		Tests: "TestS6_",
	},
	{
		Name:  "place kept by a task that is to be tried again",
		Edits: []Edit{{"_to_release", "p_status <> 'RUNNING'", "p_status not in ('READY', 'RUNNING')"}},
		Tests: "TestS3_",
	},
	{
		Name:  "waiting tasks woken in no order",
		Edits: []Edit{{"_wake", "order by t.run_after, t.id\n", "order by t.run_after desc, t.id desc\n"}},
		Tests: "TestS3_S5_EveryEnd",
	},
	{
		Name:  "outcome that waits for who has locked a waiting task",
		Edits: []Edit{{"_wake", "skip locked\n\t\t\t\t) n", "\n) n"}},
		Tests: "TestS5_OutcomesNeverWaitForLocks",
	},
	{
		Name:  "place that nobody gets because its task waits for another key",
		Edits: []Edit{{"_serve_keys", "r where cardinality(r.wait_lists) > 0", "r where false"}},
		Tests: "TestS9_",
	},
	{
		Name:  "sweep that begins anew at each step",
		Edits: []Edit{{"_sweep_resource_keys", "v_listed[1000]", "null"}},
		Tests: "TestS5_ManyKeys",
	},
	{
		Name:  "key in use taken for an old one",
		Edits: []Edit{{"_prune_resource_keys", " and r.holders = '{}'", ""}},
		Tests: "TestS4_",
	},
	{
		Name:  "starts dated too early for the rate",
		Edits: []Edit{{"_rate_bucket", "+ date_part('epoch', p_per) * interval '1 second' / 100", ""}},
		Tests: "TestS14_",
	},
	{
		Name:  "fence that follows the clock alone",
		Edits: []Edit{{"_serve_keys", "(v_capacity.key = any (v_locks.added)) is not true", "v_capacity.writes >= 8"}},
		Tests: "TestS13_Fence",
	},
	{
		Name:  "guard that holds nothing",
		Edits: []Edit{{"guard", "\n\tfor share", ""}},
		Tests: "TestS13_GuardKeepsTheSlot",
	},
	{
		Name:  "later time that an earlier one replaces",
		Edits: []Edit{{"close_scope", "s.closed_until < excluded.closed_until", "true"}},
		Tests: "TestS15_",
	},
	{
		Name:  "key mistaken for others that begin like it",
		Edits: []Edit{{"_count_waiting", "else p_key || ' ' end", "else p_key || '~' end"}},
		Tests: "TestS16_",
	},
	{
		Name:  "keys of the payload instead of those given",
		Edits: []Edit{{"_apply_templates", "select unnest(r.resource_keys) collate \"C\" union ", ""}},
		Tests: "TestS12_",
	},
	{
		Name:  "place given to two tasks of one claim",
		Edits: []Edit{{"_assign_slots", "v_free[v_index] - 1;", "v_free[v_index];"}},
		Tests: "TestS1_Capacity",
	},
	{
		Name:  "no precedence for a task with several busy keys",
		Edits: []Edit{{"_assign_slots", "num_nonnulls(v_reserved)", "0"}},
		Tests: "TestS9_",
	}, {
		Name:  "precedence at a resource key over tasks of higher priorities",
		Edits: []Edit{{"_assign_slots", "-(p_capacities[v_index]).first_priority", "-100"}},
		Tests: "TestS9_",
	},
	{
		Name:  "precedence without end",
		Edits: []Edit{{"_reserve_slots", ":= p_now + interval '1 minute'", ":= p_now + interval '1 day'"}},
		Tests: "TestS9_",
	},
	{
		Name:  "newcomer that pushes in",
		Edits: []Edit{{"_serve_keys", "if v_lists and", "if false and"}},
		Tests: "TestS8_",
	},
	{
		Name:  "schedule looked at without a lock",
		Edits: []Edit{{"run_schedules", "for update skip locked", ""}},
		Tests: "TestT2_",
	},
	{
		Name:  "every missed time made up for",
		Edits: []Edit{{"_run_schedule", "s.next_at := pgqueue._schedule_latest_tick(s, p_now);", "null;"}},
		Tests: "TestT5_",
	},
	{
		Name:  "hour that comes twice counted once with an hour field of *",
		Edits: []Edit{{"_tick_of_day", "v_tick := v_first;", "null;"}},
		Tests: "TestT9_",
	},
	{
		Name:  "day that ends at a skipped time",
		Edits: []Edit{{"_tick_of_day", "continue when v_tick at time zone p_zone <> v_local;", "if v_tick at time zone p_zone <> v_local then return; end if;"}},
		Tests: "TestT9_",
	},
	{
		Name:  "tick of the previous day overlooked after midnight",
		Edits: []Edit{{"_next_tick", "v_day := v_from::date;", "v_day := (v_after at time zone v_zone)::date;"}},
		Tests: "TestT9_",
	},
	{
		Name:  "search that stops at the first tick near a change of the clocks",
		Edits: []Edit{{"_tick_of_day", " + pgqueue._clock_shift(p_zone, tick)", ""}},
		Tests: "TestT9_",
	},
	{
		Name:  "oldest task adopted under LATEST",
		Edits: []Edit{{"adopt_pending", "v_lock_keys, v_wanted)", "v_lock_keys, null)"}},
		Tests: "TestD6_F3_",
	},
	{
		Name:  "adoption that passes over a running task",
		Edits: []Edit{{"adopt_pending", "k.running and not k.passes_older", "false"}},
		Tests: "TestD6_F3_",
	},
	{
		Name:  "running task adopted ahead of an older one that must wait",
		Edits: []Edit{{"adopt_pending", "k.running and not k.passes_older", "k.running"}},
		Tests: "TestD6_F3_",
	},
	{
		Name:  "adoption that ignores sequences",
		Edits: []Edit{{"adopt_pending", "when k.in_sequence then", "when false then"}},
		Tests: "TestD6_F3_",
	},
	{
		Name:  "adoption that puts priority before a later due time",
		Edits: []Edit{{"adopt_pending", "greatest(k.run_after, v_now) desc, ", ""}},
		Tests: "TestD6_F3_",
	},
	{
		Name:  "explicit max_backoff of an hour that is taken for the default",
		Edits: []Edit{{"_policy", "then -1 else", "then 3600000 else"}},
		Tests: "TestD21_",
	},
	{
		Name:  "rollback that checks for the keys of other programs",
		Edits: []Edit{{"_declare_type", "if not p_replay then", "if true then"}},
		Tests: "TestD9_Rollback",
	},
	{
		Name:  "rollback that checks a first rate",
		Edits: []Edit{{"_declare_scope", " and not p_replay", ""}},
		Tests: "TestD23_",
	},
	{
		Name:  "follower that does not wait",
		Edits: []Edit{{"_on_inserting", "pgqueue._task_wait(p_follows)", "null"}},
		Tests: "TestF2_",
	},
	{
		Name:  "older payload that is tried again beside a newer one",
		Edits: []Edit{{"_end_tasks", "t.cancelled or f.id is not null", "t.cancelled"}},
		Tests: "TestF2_",
	},
	{
		Name:  "task put off without end",
		Edits: []Edit{{"_replace_tasks", "case when r.delay_at_most is not null then least(r.delay_at_most, interval '10000 years') end", "null::interval"}},
		Tests: "TestF4_",
	},
	{
		Name:  "last two members that miss each other",
		Edits: []Edit{{"_lock_group", "for no key update;", "for no key update skip locked;"}},
		Tests: "TestG2_LastTwo",
	},
	{
		Name:  "members that join a sealed group",
		Edits: []Edit{{"_group_closed_error", "and pgqueue._group_wait(p_group_id, 'open') = any (pgqueue._waits(t.waits_for, t.also_waits_for))", ""}},
		Tests: "TestG3_OpenGroup",
	},
	{
		Name:  "failed member that counts as a success",
		Edits: []Edit{{"_group_progress", "s.state = 'FAILED'", "false"}},
		Tests: "TestG7_",
	},
	{
		Name:  "retry that leaves discarded what waits for it",
		Edits: []Edit{{"_decide_group", "v_task.status = 'DISCARDED'", "false"}},
		Tests: "TestG8_",
	},
	{
		Name:  "retry that does not see who is discarding",
		Edits: []Edit{{"_decide_group", "p_caller <> 'RETRY' and v_member is null", "v_member is null"}},
		Tests: "TestG8_RetryMeets",
	},
	{
		Name:  "members pruned before the last task has read them",
		Edits: []Edit{{"_delete_archived", "w.status in ('READY', 'RUNNING')", "false"}},
		Tests: "TestG9_",
	},
}, slices.Concat(costs, searches, diagnostics, waitLists, releases, spellings, steps, combined, fairness, failureTasks, batchHandlers, keyRaces, sequences, expiry, auditLog, repairs, polling, queueSlots, heartbeats, archiving)...)
