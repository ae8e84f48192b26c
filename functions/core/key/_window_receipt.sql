-- Returns the receipt of the task that was enqueued earlier with the request's window key, even if that task is settled or pruned. Returns
-- null if the window key is unused or has expired. The receipt carries an error instead in these cases:
--   - PQ001: the window key was used for a different request.
--   - PQ002: the request's active key is held by a task other than the window key's task. This is no error if on_duplicate is LATEST.
--   - 40001: the window key or the active key's holder changed after this transaction's snapshot.
-- A request with window_key_only gets neither PQ001 nor PQ002.
--
-- p_state: the state of the request's keys, as read by _key_states.
-- p_fixed_snapshot: true if the isolation level is above READ COMMITTED (see _enqueue).
create or replace function pgqueue._window_receipt(
	p_namespace text, p_request pgqueue._request, p_state pgqueue._key_state, p_fixed_snapshot boolean)
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	v_task pgqueue.receipt := p_state.window_task;
	v_holder uuid := case when p_state.pending then p_state.holder_id else p_state.heir_id end;
	v_now constant timestamptz := pgqueue._now();
begin
	if p_fixed_snapshot and p_state.expires_at is not null and pgqueue._changed_since_snapshot(p_namespace, null, r.window_hash) then
		return pgqueue._race_error('window_changed', r.task_name, r.active_key);
	elsif (v_now < p_state.expires_at) is not true then
		return null;
	elsif p_state.fingerprint <> r.fingerprint and r.window_key_only is not true
			and not pgqueue._matches_legacy_fingerprint(p_namespace, r, p_state.fingerprint, v_task.task_id) then
		return pgqueue._error_receipt('PQ001',
			format('uniqueness_conflict: window key %s of task %s was used for a different request, accepted as task %s',
				to_jsonb(r.window_key), to_jsonb(r.task_name), v_task.task_id),
			jsonb_strip_nulls(jsonb_build_object('task_id', v_task.task_id, 'window_key', r.window_key, 'expires_at', p_state.expires_at,
				'differing_fields', pgqueue._differing_fields(p_namespace, r, p_state.fingerprint, v_task.task_id))), v_task.task_id);
	elsif p_fixed_snapshot and v_holder is not null and pgqueue._changed_since_snapshot(p_namespace, v_holder) then
		return pgqueue._race_error('holder_changed', r.task_name, r.active_key, null, v_holder);
	elsif v_holder <> v_task.task_id and r.on_duplicate is distinct from 'LATEST' and r.window_key_only is not true then
		return pgqueue._error_receipt('PQ002',
			format('uniqueness_composition_conflict: window key %s of task %s points to task %s, while its active key is held by task %s',
				to_jsonb(r.window_key), to_jsonb(r.task_name), v_task.task_id, v_holder),
			jsonb_build_object('task_id', v_task.task_id, 'holder_id', v_holder), v_task.task_id, v_holder);
	elsif v_holder = v_task.task_id then
		v_task.duplicate_match := 'BOTH'::pgqueue.duplicate_match;
	end if;
	v_task.policy_drift := p_state.policy_hash <> r.policy_hash;
	return v_task;
end
$$;
