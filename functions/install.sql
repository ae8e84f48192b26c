-- Installs the queue's functions, one per file. See README.md, and docs/architecture.md for the path of a task through them.
--
-- PostgreSQL resolves the calls in a LANGUAGE sql function when it creates it, so such a function must follow those that it calls.
-- PL/pgSQL functions can be in any order. TestFunctionFiles checks that every file is listed once.

-- common
{{ template "common/_now.sql" . }}
{{ template "common/_add_delay.sql" . }}
{{ template "common/_lane.sql" . }}
{{ template "common/_normalize_interval.sql" . }}
{{ template "common/_past_expiry.sql" . }}
{{ template "common/_new_id.sql" . }}
{{ template "common/_min_id_at.sql" . }}
{{ template "common/_set_lock_timeout.sql" . }}
{{ template "common/_swap_lock_timeout.sql" . }}
{{ template "common/_claim_mark.sql" . }}
{{ template "common/_is_latest_version.sql" . }}
{{ template "common/_lockable.sql" . }}
{{ template "common/_sha256.sql" . }}
{{ template "common/_milliseconds.sql" . }}
{{ template "common/_duration_ms.sql" . }}
{{ template "common/_duration_error.sql" . }}
{{ template "common/_raise_lease_lost.sql" . }}
{{ template "common/_name_error.sql" . }}
{{ template "common/_names_error.sql" . }}
{{ template "common/_size_error.sql" . }}
{{ template "common/_namespaces.sql" . }}
{{ template "common/_error_receipt.sql" . }}
{{ template "common/_raise.sql" . }}
{{ template "common/_key_error.sql" . }}
{{ template "common/_excerpt.sql" . }}
{{ template "common/_queues_to_notify.sql" . }}
{{ template "common/_notify.sql" . }}
{{ template "common/_lock_job.sql" . }}
{{ template "common/_old_snapshot_exists.sql" . }}
{{ template "common/_cleanup_deferred.sql" . }}
{{ template "common/_retention_error.sql" . }}
{{ template "common/_same_interval.sql" . }}
{{ template "common/_audit_setting.sql" . }}
{{ template "common/_called_by_operator.sql" . }}
{{ template "common/_audit_max_duration.sql" . }}
{{ template "common/_audit_key.sql" . }}
{{ template "common/_open_audit_key.sql" . }}
{{ template "common/_add_audit_part.sql" . }}
{{ template "common/_audit_tasks.sql" . }}
{{ template "common/_audit.sql" . }}

-- role
{{ template "role/_reject_restricted_operation.sql" . }}
{{ template "role/_authorized_caller.sql" . }}
{{ template "role/_grant_covers.sql" . }}
{{ template "role/_grants.sql" . }}
{{ template "role/_authorized.sql" . }}
{{ template "role/_require_producer.sql" . }}
{{ template "role/list_namespaces.sql" . }}
{{ template "role/_revoke_public.sql" . }}
{{ template "role/_apply_grants.sql" . }}
{{ template "role/_grant.sql" . }}
{{ template "role/grant_producer.sql" . }}
{{ template "role/grant_worker.sql" . }}
{{ template "role/grant_reader.sql" . }}
{{ template "role/grant_admin.sql" . }}
{{ template "role/revoke_grants.sql" . }}
{{ template "role/renew_grants.sql" . }}

-- audit
{{ template "audit/set_audit_context.sql" . }}
{{ template "audit/_audit_parts.sql" . }}
{{ template "audit/_find_audit_parts.sql" . }}
{{ template "audit/list_audit.sql" . }}
{{ template "audit/list_audit_tasks.sql" . }}
{{ template "audit/list_task_actions.sql" . }}
{{ template "audit/_audit_retention.sql" . }}
{{ template "audit/get_audit_retention.sql" . }}
{{ template "audit/set_audit_retention.sql" . }}
{{ template "audit/_audit_namespaces.sql" . }}

-- wait
{{ template "wait/_first_waiters.sql" . }}
{{ template "wait/_first_floors.sql" . }}
{{ template "wait/_check_floors.sql" . }}
{{ template "wait/_move_floors.sql" . }}
{{ template "wait/_wake_first.sql" . }}
{{ template "fairness/_lanes_indexed.sql" . }}
{{ template "wait/_step_wait.sql" . }}
{{ template "wait/_unclaim.sql" . }}
{{ template "wait/_wake.sql" . }}
{{ template "wait/_waiting_keys.sql" . }}
{{ template "wait/_count_waiting.sql" . }}
{{ template "wait/_claimable.sql" . }}
{{ template "wait/_waits.sql" . }}
{{ template "wait/_is_wait.sql" . }}
{{ template "wait/_checked_by_claims.sql" . }}
{{ template "wait/_dependent_tasks.sql" . }}
{{ template "wait/_discard_reason.sql" . }}
{{ template "wait/_just_expired.sql" . }}
{{ template "wait/_find_wait.sql" . }}
{{ template "wait/_group_wait.sql" . }}
{{ template "wait/_key_wait.sql" . }}
{{ template "wait/_pause_wait.sql" . }}
{{ template "wait/_pause_waits.sql" . }}
{{ template "wait/_member_wait.sql" . }}
{{ template "wait/_ordered_waits.sql" . }}
{{ template "wait/_inherit_backoff.sql" . }}
{{ template "wait/_release_followers.sql" . }}
{{ template "wait/_set_waits.sql" . }}
{{ template "wait/_sequence_wait.sql" . }}
{{ template "wait/_end_sequence_waits.sql" . }}
{{ template "wait/_task_wait.sql" . }}
{{ template "wait/_waited_key.sql" . }}
{{ template "wait/_waited_task.sql" . }}
{{ template "wait/_waits_for_members.sql" . }}
{{ template "wait/_without_members.sql" . }}

-- scope
{{ template "scope/_key_class.sql" . }}
{{ template "scope/_no_slot_requests.sql" . }}
{{ template "scope/_save_holders.sql" . }}
{{ template "scope/_resource_capacity.sql" . }}
{{ template "scope/_add_resource_keys.sql" . }}
{{ template "scope/_take_resource_keys.sql" . }}
{{ template "scope/_blocking_keys.sql" . }}
{{ template "scope/_reserve_slots.sql" . }}
{{ template "scope/_wake_for_spare_slots.sql" . }}
{{ template "scope/_record_starts.sql" . }}
{{ template "scope/_admit.sql" . }}
{{ template "scope/_scope_error.sql" . }}
{{ template "scope/declare_scope.sql" . }}
{{ template "scope/scope_warning.sql" . }}
{{ template "scope/close_scope.sql" . }}
{{ template "scope/_running_json.sql" . }}
{{ template "scope/_scope_state.sql" . }}
{{ template "scope/get_scope.sql" . }}
{{ template "scope/explain_scope.sql" . }}
{{ template "scope/list_scopes.sql" . }}
{{ template "scope/guard.sql" . }}
{{ template "scope/guard_many.sql" . }}

-- key
{{ template "key/_lock_key.sql" . }}
{{ template "key/_window_key.sql" . }}
{{ template "key/_derived_key.sql" . }}
{{ template "key/_fingerprint.sql" . }}
{{ template "key/_legacy_resource_key_order.sql" . }}
{{ template "key/_matches_legacy_fingerprint.sql" . }}
{{ template "key/_differing_fields.sql" . }}
{{ template "key/_holder.sql" . }}
{{ template "key/_policy_hash.sql" . }}
{{ template "key/_key_states.sql" . }}
{{ template "key/_transfer_key.sql" . }}
{{ template "key/_take_expired_key.sql" . }}
{{ template "key/_update_key_rows.sql" . }}
{{ template "key/_reacquire_key.sql" . }}
{{ template "key/unique_key.sql" . }}
{{ template "key/fingerprint.sql" . }}
{{ template "key/_unknown_type_hint.sql" . }}
{{ template "key/explain_key.sql" . }}
{{ template "key/list_windows.sql" . }}
{{ template "key/forget_window.sql" . }}
{{ template "key/_take_keys.sql" . }}

-- sequence
{{ template "sequence/_sequence_id.sql" . }}
{{ template "sequence/_find_entry.sql" . }}
{{ template "sequence/_count_entries.sql" . }}
{{ template "sequence/_lock_sequences.sql" . }}
{{ template "sequence/_append_to_sequences.sql" . }}
{{ template "sequence/_rejoin_sequence.sql" . }}
{{ template "sequence/_sequence_cycle_error.sql" . }}
{{ template "sequence/_pass_turns.sql" . }}
{{ template "sequence/_leave_sequences.sql" . }}
{{ template "sequence/_skip_vacant_entries.sql" . }}
{{ template "sequence/_retire_sequences.sql" . }}
{{ template "sequence/_check_sequences.sql" . }}
{{ template "sequence/_halted_sequences.sql" . }}
{{ template "sequence/explain_sequence.sql" . }}
{{ template "sequence/list_halted_sequences.sql" . }}
{{ template "sequence/list_sequence_positions.sql" . }}

-- request
{{ template "request/_new_request.sql" . }}
{{ template "request/_parse_item.sql" . }}
{{ template "request/_parse_items.sql" . }}
{{ template "request/_items_error.sql" . }}
{{ template "request/_policy.sql" . }}
{{ template "request/_fits.sql" . }}
{{ template "request/_expiry_error.sql" . }}
{{ template "request/_expiry_policy.sql" . }}
{{ template "request/_resolve_expiry.sql" . }}
{{ template "request/_argument_error.sql" . }}
{{ template "request/_mismatch_error.sql" . }}
{{ template "request/_template_keys.sql" . }}
{{ template "request/_apply_templates.sql" . }}
{{ template "request/_template_error.sql" . }}
{{ template "request/_resolve_sequence.sql" . }}
{{ template "request/_declared_key.sql" . }}
{{ template "request/_resolve_keys.sql" . }}
{{ template "request/_resolve.sql" . }}
{{ template "request/_resolve_all.sql" . }}
{{ template "request/_create_tasks.sql" . }}

-- type
{{ template "type/_selector.sql" . }}
{{ template "type/_check_on_failure.sql" . }}
{{ template "type/_check_template.sql" . }}
{{ template "type/_check_resource_templates.sql" . }}
{{ template "type/_check_selector_change.sql" . }}
{{ template "type/declare_task.sql" . }}
{{ template "type/list_failure_types.sql" . }}
{{ template "type/adopt_pending.sql" . }}

-- group
{{ template "group/_group_closed_error.sql" . }}
{{ template "group/_add_members.sql" . }}
{{ template "group/_mark_dependencies.sql" . }}
{{ template "group/_add_dependencies.sql" . }}
{{ template "group/_pending_members.sql" . }}
{{ template "group/_never_joined.sql" . }}
{{ template "group/seal_group.sql" . }}
{{ template "group/group_results.sql" . }}
{{ template "group/group_graph.sql" . }}
{{ template "group/_advance_groups.sql" . }}
{{ template "group/_defer_group_check.sql" . }}
{{ template "group/_decide_group.sql" . }}
{{ template "group/_delete_groups.sql" . }}
{{ template "group/_group_progress.sql" . }}
{{ template "group/_insert_members.sql" . }}
{{ template "group/_lock_group.sql" . }}
{{ template "group/_mark_if_large.sql" . }}
{{ template "group/_member_state.sql" . }}
{{ template "group/_transfer_memberships.sql" . }}
{{ template "group/_pin_tasks.sql" . }}
{{ template "group/_record_members.sql" . }}
{{ template "group/_copy_member_outcomes.sql" . }}
{{ template "group/_revive_dependent.sql" . }}
{{ template "group/_wake_parent.sql" . }}
{{ template "group/_unchecked_parents.sql" . }}

-- outcome
{{ template "outcome/_backoff.sql" . }}
{{ template "outcome/_to_release.sql" . }}
{{ template "outcome/_hand_over_keys.sql" . }}
{{ template "outcome/_on_ended.sql" . }}
{{ template "outcome/_complete_and_delete.sql" . }}
{{ template "outcome/complete.sql" . }}
{{ template "outcome/complete_many.sql" . }}
{{ template "outcome/_lock_tasks.sql" . }}
{{ template "outcome/fail_many.sql" . }}
{{ template "outcome/fail.sql" . }}
{{ template "outcome/snooze_many.sql" . }}
{{ template "outcome/snooze.sql" . }}
{{ template "outcome/list_locked.sql" . }}
{{ template "outcome/set_progress.sql" . }}
{{ template "outcome/_on_deleted.sql" . }}
{{ template "outcome/_delete_steps.sql" . }}
{{ template "outcome/_unretried_failure.sql" . }}
{{ template "outcome/_end_tasks.sql" . }}
{{ template "outcome/_step_results.sql" . }}
{{ template "outcome/_may_have_run.sql" . }}
{{ template "outcome/_update_failure_records.sql" . }}
{{ template "outcome/_failure_request.sql" . }}
{{ template "outcome/_enqueue_failure_tasks.sql" . }}
{{ template "outcome/_withdraw_failure_task.sql" . }}
{{ template "outcome/get_failure.sql" . }}
{{ template "outcome/_revive.sql" . }}

-- enqueue
{{ template "enqueue/_waited_for_row.sql" . }}
{{ template "enqueue/_replace_tasks.sql" . }}
{{ template "enqueue/_supersede.sql" . }}
{{ template "enqueue/_window_receipt.sql" . }}
{{ template "enqueue/_take_window.sql" . }}
{{ template "enqueue/_handle_duplicate.sql" . }}
{{ template "enqueue/_guarded_enqueue.sql" . }}
{{ template "enqueue/_enqueue_into_group.sql" . }}
{{ template "enqueue/_race_error.sql" . }}
{{ template "enqueue/_fresh_read.sql" . }}
{{ template "enqueue/_changed_since_snapshot.sql" . }}
{{ template "enqueue/_enqueue.sql" . }}
{{ template "enqueue/enqueue.sql" . }}
{{ template "enqueue/enqueue_unique.sql" . }}
{{ template "enqueue/try_enqueue.sql" . }}
{{ template "enqueue/try_enqueue_unique.sql" . }}
{{ template "enqueue/pending_holder.sql" . }}
{{ template "enqueue/open_group.sql" . }}

-- batch
{{ template "batch/_with_ordinal.sql" . }}
{{ template "batch/_take_windows.sql" . }}
{{ template "batch/_link_windows.sql" . }}
{{ template "batch/_batch_sequential.sql" . }}
{{ template "batch/_take_free_keys.sql" . }}
{{ template "batch/_take_batch_sequences.sql" . }}
{{ template "batch/_take_batch_keys.sql" . }}
{{ template "batch/_batch_duplicates.sql" . }}
{{ template "batch/_batch_replacements.sql" . }}
{{ template "batch/_resource_keys_error.sql" . }}
{{ template "batch/_to_text_array.sql" . }}
{{ template "batch/_raise_item.sql" . }}
{{ template "batch/_batch.sql" . }}
{{ template "batch/_arrays_error.sql" . }}
{{ template "batch/_array_length.sql" . }}
{{ template "batch/enqueue_arrays.sql" . }}
{{ template "batch/enqueue_many.sql" . }}
{{ template "batch/_batch_size_error.sql" . }}

-- claim
{{ template "fairness/_take_rotation.sql" . }}
{{ template "fairness/_save_rotation.sql" . }}
{{ template "fairness/_promote_timers.sql" . }}
{{ template "fairness/_lane_heads.sql" . }}
{{ template "claim/_mark_claim.sql" . }}
{{ template "claim/_start_tasks.sql" . }}
{{ template "fairness/_lock_round.sql" . }}
{{ template "claim/_claim_round_robin.sql" . }}
{{ template "fairness/set_fairness_weight.sql" . }}
{{ template "fairness/list_fairness_weights.sql" . }}
{{ template "fairness/list_fairness_keys.sql" . }}
{{ template "claim/_claim_queue.sql" . }}
{{ template "diagnose/_claimable_queues.sql" . }}
{{ template "claim/_next_queue.sql" . }}
{{ template "citus/_shard_reads.sql" . }}
{{ template "claim/_claim_reads.sql" . }}
{{ template "claim/_record_open_transactions.sql" . }}
{{ template "claim/_add_arrivals.sql" . }}
{{ template "claim/_find_ranges.sql" . }}
{{ template "claim/_load_position.sql" . }}
{{ template "claim/_advance_ranges.sql" . }}
{{ template "claim/_save_position.sql" . }}
{{ template "claim/_next_due.sql" . }}
{{ template "claim/_register_waiter.sql" . }}
{{ template "claim/_set_polling.sql" . }}
{{ template "claim/_timeline.sql" . }}
{{ template "claim/_next_lease_number.sql" . }}
{{ template "claim/_suspect_floor.sql" . }}
{{ template "claim/_expires_soon.sql" . }}
{{ template "claim/_running_suspects.sql" . }}
{{ template "claim/_unclaim_some.sql" . }}
{{ template "claim/_isolate_suspects.sql" . }}
{{ template "claim/_separate_suspects.sql" . }}
{{ template "claim/_claim_types.sql" . }}
{{ template "claim/_batch_due.sql" . }}
{{ template "claim/_unsafe_to_prefetch.sql" . }}
{{ template "claim/_claim_error.sql" . }}
{{ template "claim/_lease_suspect_floor.sql" . }}
{{ template "claim/claim.sql" . }}
{{ template "claim/next_due.sql" . }}
{{ template "scope/_any_key_opening.sql" . }}
{{ template "claim/list_unhandled.sql" . }}
{{ template "claim/pause_queue.sql" . }}
{{ template "claim/resume_queue.sql" . }}

-- lease
{{ template "lease/_unused_leases.sql" . }}
{{ template "lease/_end_lease.sql" . }}
{{ template "lease/_running_tasks.sql" . }}
{{ template "lease/_lock_running.sql" . }}
{{ template "lease/_hand_back.sql" . }}
{{ template "lease/hand_back.sql" . }}
{{ template "lease/_await_lease.sql" . }}
{{ template "lease/_lock_expired_lease.sql" . }}
{{ template "lease/_orphaned_leases.sql" . }}
{{ template "lease/_reap_tasks.sql" . }}
{{ template "lease/_reap_lease.sql" . }}
{{ template "lease/_abandoned_sessions.sql" . }}
{{ template "lease/_end_abandoned_sessions.sql" . }}
{{ template "lease/open_lease.sql" . }}
{{ template "lease/renew_lease.sql" . }}
{{ template "lease/close_lease.sql" . }}
{{ template "lease/reap_lost.sql" . }}
{{ template "lease/list_abandoned_sessions.sql" . }}
{{ template "lease/list_workers.sql" . }}

-- task
{{ template "task/_raise_invalid_state.sql" . }}
{{ template "task/get_task.sql" . }}
{{ template "task/get_result.sql" . }}
{{ template "task/list_settled.sql" . }}
{{ template "task/expand_id.sql" . }}
{{ template "task/_error_kind.sql" . }}
{{ template "task/_error_line.sql" . }}
{{ template "task/_error_pattern.sql" . }}
{{ template "task/_cause_id.sql" . }}
{{ template "task/_in_states.sql" . }}
{{ template "task/_failed_tasks.sql" . }}
{{ template "task/_history_candidates.sql" . }}
{{ template "task/_search_step.sql" . }}
{{ template "task/_search_error.sql" . }}
{{ template "task/find_tasks.sql" . }}
{{ template "task/count_waiting.sql" . }}
{{ template "task/list_causes.sql" . }}
{{ template "task/list_errors.sql" . }}
{{ template "task/list_tasks.sql" . }}
{{ template "task/list_failure_links.sql" . }}
{{ template "task/list_attempts.sql" . }}
{{ template "task/_force_cancel.sql" . }}
{{ template "task/cancel.sql" . }}
{{ template "task/discard.sql" . }}
{{ template "task/retry.sql" . }}
{{ template "task/reschedule.sql" . }}
{{ template "task/run_now.sql" . }}
{{ template "task/explain_task.sql" . }}
{{ template "task/get_expiry.sql" . }}
{{ template "task/list_past_expiry.sql" . }}

-- schedule
{{ template "schedule/_cron_zone.sql" . }}
{{ template "schedule/_cron_parts.sql" . }}
{{ template "schedule/_cron_every.sql" . }}
{{ template "schedule/_cron_value.sql" . }}
{{ template "schedule/_cron_field.sql" . }}
{{ template "schedule/_cron_warning.sql" . }}
{{ template "schedule/cron_warning.sql" . }}
{{ template "schedule/_tick_of_day.sql" . }}
{{ template "schedule/_cron_length_error.sql" . }}
{{ template "schedule/_next_tick.sql" . }}
{{ template "schedule/next_tick.sql" . }}
{{ template "schedule/schedule_warning.sql" . }}
{{ template "schedule/_raise_unknown_schedule.sql" . }}
{{ template "schedule/_schedule_error.sql" . }}
{{ template "schedule/_schedule_next_tick.sql" . }}
{{ template "schedule/_schedule_latest_tick.sql" . }}
{{ template "schedule/_declare_schedule.sql" . }}
{{ template "schedule/declare_schedule.sql" . }}
{{ template "schedule/declare_schedules.sql" . }}
{{ template "schedule/list_schedules.sql" . }}
{{ template "schedule/pause_schedule.sql" . }}
{{ template "schedule/resume_schedule.sql" . }}
{{ template "schedule/end_schedule.sql" . }}
{{ template "schedule/run_schedule_now.sql" . }}
{{ template "schedule/_run_schedule.sql" . }}
{{ template "schedule/run_schedules.sql" . }}

-- statistics
{{ template "statistics/_bucket.sql" . }}
{{ template "statistics/_merge_buckets.sql" . }}
{{ template "statistics/_percentiles.sql" . }}
{{ template "statistics/_periods.sql" . }}
{{ template "statistics/_round_up.sql" . }}
{{ template "statistics/_new_tally.sql" . }}
{{ template "statistics/_log_tallies.sql" . }}
{{ template "statistics/_log_expired.sql" . }}
{{ template "statistics/_count_expired.sql" . }}
{{ template "statistics/_apply_tallies.sql" . }}
{{ template "statistics/_miscounted.sql" . }}
{{ template "statistics/recount_tasks.sql" . }}
{{ template "statistics/_activity.sql" . }}
{{ template "statistics/queue_activity.sql" . }}
{{ template "statistics/queue_stats.sql" . }}
{{ template "statistics/count_expired.sql" . }}
{{ template "statistics/list_counters.sql" . }}

-- scaling
{{ template "scaling/_unpaused_queues.sql" . }}
{{ template "scaling/_current_pauses.sql" . }}
{{ template "scaling/_is_paused.sql" . }}
{{ template "scaling/_sample_due.sql" . }}
{{ template "scaling/_sample_waiting.sql" . }}
{{ template "scaling/_count_within_limits.sql" . }}
{{ template "scaling/_count_leased.sql" . }}
{{ template "scaling/_due_schedule_queues.sql" . }}
{{ template "scaling/count_startable.sql" . }}
{{ template "scaling/list_queues.sql" . }}

-- history
{{ template "history/_no_lease.sql" . }}
{{ template "history/_archive.sql" . }}
{{ template "history/_reopen.sql" . }}
{{ template "history/_never_finished.sql" . }}

-- maintenance
{{ template "maintenance/_failure_offset.sql" . }}
{{ template "maintenance/_save_failure_offset.sql" . }}
{{ template "maintenance/_apply_by_ctid.sql" . }}
{{ template "maintenance/_run_operation.sql" . }}
{{ template "maintenance/_run_batch.sql" . }}
{{ template "maintenance/release_stale.sql" . }}
{{ template "maintenance/_prune_rotations.sql" . }}
{{ template "maintenance/_prune_resource_keys.sql" . }}
{{ template "maintenance/_expire_statistics.sql" . }}
{{ template "maintenance/_count_logged.sql" . }}
{{ template "maintenance/_mark_finished.sql" . }}
{{ template "maintenance/_end_superseded.sql" . }}
{{ template "maintenance/_discard_expired.sql" . }}
{{ template "maintenance/_sweep_groups.sql" . }}
{{ template "maintenance/_sweep_sequences.sql" . }}
{{ template "maintenance/_sweep_steps.sql" . }}
{{ template "maintenance/_sweep_pauses.sql" . }}
{{ template "maintenance/wake_step.sql" . }}
{{ template "maintenance/_retention.sql" . }}
{{ template "maintenance/_shortest_retention.sql" . }}
{{ template "maintenance/_prunable_id_bound.sql" . }}
{{ template "maintenance/_prunable.sql" . }}
{{ template "maintenance/_retention_override.sql" . }}
{{ template "maintenance/_prunable_kinds.sql" . }}
{{ template "maintenance/_release_kept.sql" . }}
{{ template "maintenance/_delete_archived.sql" . }}
{{ template "maintenance/_prune_history.sql" . }}
{{ template "maintenance/_prune.sql" . }}
{{ template "maintenance/_prune_audit.sql" . }}
{{ template "maintenance/_archive_step.sql" . }}
{{ template "maintenance/_defer_cleanup.sql" . }}
{{ template "maintenance/archive_step.sql" . }}
{{ template "maintenance/_prune_namespaces.sql" . }}
{{ template "maintenance/set_retention.sql" . }}
{{ template "maintenance/list_retention.sql" . }}
{{ template "maintenance/preview_prune.sql" . }}
{{ template "maintenance/prune.sql" . }}
{{ template "maintenance/prune_step.sql" . }}
{{ template "maintenance/maintain.sql" . }}
{{ template "maintenance/maintain_all.sql" . }}
{{ template "maintenance/drain_step.sql" . }}
{{ template "maintenance/delete_namespace.sql" . }}
{{ template "maintenance/_wake_step.sql" . }}

-- replication
{{ template "replication/_queue_tables.sql" . }}
{{ template "replication/_is_subscriber.sql" . }}
{{ template "replication/_publication_limits.sql" . }}
{{ template "replication/_root_publications.sql" . }}
{{ template "replication/_ensure_replica_identity.sql" . }}

-- diagnose
{{ template "diagnose/_diagnose_publications.sql" . }}
{{ template "diagnose/_diagnose_subscriptions.sql" . }}
{{ template "diagnose/_diagnose_replication.sql" . }}
{{ template "diagnose/_format_duration.sql" . }}
{{ template "diagnose/schema_version.sql" . }}
{{ template "diagnose/_checks.sql" . }}
{{ template "diagnose/_diagnose_bloat.sql" . }}
{{ template "diagnose/_diagnose_dead_rows.sql" . }}
{{ template "diagnose/_bulk_command.sql" . }}
{{ template "diagnose/_diagnose_failures.sql" . }}
{{ template "diagnose/_diagnose_failure_tasks.sql" . }}
{{ template "diagnose/_diagnose_failing_keys.sql" . }}
{{ template "diagnose/_diagnose_groups.sql" . }}
{{ template "diagnose/_diagnose_sequences.sql" . }}
{{ template "diagnose/_sequence_violations.sql" . }}
{{ template "diagnose/_diagnose_crashes.sql" . }}
{{ template "diagnose/_stuck_handlers.sql" . }}
{{ template "diagnose/_diagnose_handlers.sql" . }}
{{ template "diagnose/list_stuck_handlers.sql" . }}
{{ template "diagnose/report_stuck.sql" . }}
{{ template "diagnose/_diagnose_maintenance.sql" . }}
{{ template "diagnose/_diagnose_privileges.sql" . }}
{{ template "diagnose/_diagnose_nodes.sql" . }}
{{ template "diagnose/_diagnose_queues.sql" . }}
{{ template "diagnose/_diagnose_pauses.sql" . }}
{{ template "diagnose/_diagnose_scopes.sql" . }}
{{ template "diagnose/_diagnose_schedules.sql" . }}
{{ template "diagnose/_diagnose_server.sql" . }}
{{ template "diagnose/_diagnose_settings.sql" . }}
{{ template "diagnose/_diagnose_snapshots.sql" . }}
{{ template "diagnose/_diagnose_wraparound.sql" . }}
{{ template "diagnose/diagnose.sql" . }}
{{ template "diagnose/_missed_wakeups.sql" . }}
{{ template "diagnose/_key_violations.sql" . }}
{{ template "diagnose/_wait_violations.sql" . }}
{{ template "diagnose/_group_violations.sql" . }}
{{ template "diagnose/_task_violations.sql" . }}
{{ template "diagnose/check_invariants.sql" . }}
{{ template "diagnose/_wait_graph.sql" . }}
{{ template "diagnose/_wait_cycles.sql" . }}
{{ template "diagnose/_stuck_tasks.sql" . }}
{{ template "diagnose/_diagnose_stuck.sql" . }}

-- step
{{ template "step/_check_step_limits.sql" . }}
{{ template "step/_defer_step_check.sql" . }}
{{ template "step/_lock_for_steps.sql" . }}
{{ template "step/_add_step.sql" . }}
{{ template "step/_children.sql" . }}
{{ template "step/_child_outcomes.sql" . }}
{{ template "step/_children_ready.sql" . }}
{{ template "step/_open_waits.sql" . }}
{{ template "step/_resume.sql" . }}
{{ template "step/_move_deadline.sql" . }}
{{ template "step/_lock_suspended.sql" . }}
{{ template "step/_time_out.sql" . }}
{{ template "step/_await.sql" . }}
{{ template "step/_signalled_holder.sql" . }}
{{ template "step/save_step.sql" . }}
{{ template "step/save_step_error.sql" . }}
{{ template "step/delete_step_errors.sql" . }}
{{ template "step/list_steps.sql" . }}
{{ template "step/get_checkpoint.sql" . }}
{{ template "step/sleep.sql" . }}
{{ template "step/await_signal.sql" . }}
{{ template "step/await_any_signal.sql" . }}
{{ template "step/_awaited_signals.sql" . }}
{{ template "step/send_signal.sql" . }}
{{ template "step/explain_signal.sql" . }}

-- child
{{ template "child/spawn_children.sql" . }}
{{ template "child/await_children.sql" . }}
{{ template "child/list_children.sql" . }}

-- pause
{{ template "pause/_apply_pauses.sql" . }}
{{ template "pause/_unclaim_paused.sql" . }}
{{ template "pause/_paused_tasks.sql" . }}
{{ template "pause/_pause_kind.sql" . }}
{{ template "pause/pause_tasks.sql" . }}
{{ template "pause/resume_tasks.sql" . }}
{{ template "pause/list_pauses.sql" . }}

-- repair
{{ template "repair/_check_repair_ids.sql" . }}
{{ template "repair/_lock_for_repair.sql" . }}
{{ template "repair/change_tasks.sql" . }}
{{ template "repair/_policy_interval.sql" . }}
{{ template "repair/_task_requests.sql" . }}
{{ template "repair/export_tasks.sql" . }}
{{ template "repair/_copy_request.sql" . }}
{{ template "repair/_replace_original.sql" . }}
{{ template "repair/copy_task.sql" . }}
{{ template "repair/list_copies.sql" . }}
{{ template "repair/time_out_signals.sql" . }}
{{ template "repair/_lock_steps.sql" . }}
{{ template "repair/_delete_signal.sql" . }}
{{ template "repair/delete_signal.sql" . }}
{{ template "repair/replace_signal.sql" . }}
{{ template "repair/delete_step.sql" . }}

-- citus
{{ template "citus/_distribute_tables.sql" . }}
{{ template "citus/_distributed.sql" . }}
{{ template "citus/_pin_shard.sql" . }}
{{ template "citus/_adapt_functions.sql" . }}
{{ template "citus/namespace_node.sql" . }}
{{ template "citus/distribute.sql" . }}

-- Revoke PUBLIC's privileges, which PostgreSQL grants on every new function, and extend the roles' grants to the new functions.
--
-- In an extension's script, a GRANT or REVOKE makes the object's current privileges part of the extension, and pg_dump then omits them.
-- So an extension only revokes here, and grants are renewed after its script.
do $$
begin
	if exists (select from pg_extension e where e.extname = 'pgqueue') then
		perform pgqueue._revoke_public();
	else
		perform pgqueue.renew_grants();
	end if;
	perform pgqueue._distribute_tables();
	perform pgqueue._ensure_replica_identity();
end
$$;
