-- The answer of a window key: the task of an open window, which may be settled or pruned, or a refusal. Null when no window is open.
-- p_seen: the window's row. p_task: the window's task as a receipt, read in the same statement. p_holder_id: the pending task that holds the active
-- key, null for none. p_snapshot: see _gate.
create or replace function pgqueue._window_answer(
	p_namespace text, p_request pgqueue._request, p_seen pgqueue.unique_window, p_task pgqueue.receipt, p_holder_id uuid, p_snapshot boolean)
returns pgqueue.receipt
language plpgsql
volatile
as $$
begin
	if p_snapshot and p_seen.key is not null and pgqueue._changed(p_namespace, null, p_seen.key) then
		return pgqueue._race('window_changed', p_request.task_name, p_request.active_key);
	elsif (pgqueue._now() < p_seen.expires_at) is not true then
		return null;
	elsif p_seen.fingerprint <> pgqueue._fingerprint(p_request) then
		return pgqueue._refusal('PQ001',
			format('uniqueness_conflict: window key %s of task %s was used for a different request, accepted as task %s',
				to_jsonb(p_request.window_key), to_jsonb(p_request.task_name), p_seen.task_id),
			jsonb_build_object('task_id', p_seen.task_id, 'window_key', p_request.window_key, 'expires_at', p_seen.expires_at), p_seen.task_id);
	elsif p_snapshot and p_holder_id is not null and pgqueue._changed(p_namespace, p_holder_id) then
		return pgqueue._race('holder_changed', p_request.task_name, p_request.active_key, null, p_holder_id);
	elsif p_holder_id <> p_seen.task_id and p_request.on_duplicate is distinct from 'LATEST' then
		return pgqueue._refusal('PQ002',
			format('uniqueness_composition_conflict: window key %s of task %s points to task %s, while its active key is held by task %s',
				to_jsonb(p_request.window_key), to_jsonb(p_request.task_name), p_seen.task_id, p_holder_id),
			jsonb_build_object('task_id', p_seen.task_id, 'holder_id', p_holder_id), p_seen.task_id, p_holder_id);
	end if;
	p_task.duplicate_match := case when p_holder_id is distinct from p_seen.task_id then 'WINDOW' else 'BOTH' end::pgqueue.duplicate_match;
	p_task.policy_drift := p_seen.policy_hash <> pgqueue._policy_hash(
		p_request.max_attempts, pgqueue._policy(p_request.backoff, p_request.max_backoff, p_request.timeout, p_request.lease));
	return p_task;
end
$$;
