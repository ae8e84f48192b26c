-- Reads the state of active keys and window keys under one snapshot. p_lock_keys holds the hashes of the active keys, and the parallel
-- array p_windows holds those of the window keys. Any element may be null.
-- Returns one row per array position, in order. Each describes the active key's holder, the window key's entry in unique_window, and that
-- entry's task. A holder that was cancelled, or is past its expiry at p_now, does not count as pending.
-- A receipt must not mix this state with a later one, so two more facts are read here for the requests that may need them:
-- - heir_id, if the window key has an entry and the holder is not pending: the first pending task in unique_lock.beside, which inherits the
--   active key (see _transfer_key).
-- - holder_policy_hash, if there is a window key: the policy to store if the window is linked to the holder.
-- LIMIT 1 keeps the planner from flattening the subqueries into joins, so that each key is looked up in an index, regardless of the table
-- statistics.
create or replace function pgqueue._key_states(p_namespace text, p_lock_keys uuid[], p_windows uuid[], p_now timestamptz)
returns setof pgqueue._key_state
language sql
stable
as $$
select k.ordinal::integer, l.task_id, h.pending is true,
	case when l.beside is not null and w.task_id is not null and h.pending is not true then (
		{{ template "first pending task of key" "l.beside" }}) end,
	row(k.ordinal, l.task_id, {{ template "reuse of holder" "h" }})::pgqueue.receipt,
	case when k.window_hash is not null and h.pending then pgqueue._policy_hash(h.max_attempts, h.policy) end,
	w.expires_at, w.fingerprint, w.policy_hash,
	case when w.task_id is not null then
		row(k.ordinal, w.task_id, 'REUSED', 'WINDOW', false, t.queue, t.status, t.priority, t.run_after, t.attempt, t.created_at,
			null, null, null, null, null)::pgqueue.receipt end
from unnest(p_lock_keys, p_windows) with ordinality k (lock_key, window_hash, ordinal)
left join (
	lateral (
		select u.task_id, u.beside
		from pgqueue.unique_lock u where u.namespace = p_namespace and u.key between k.lock_key and k.lock_key order by u.key desc limit 1
	) l
	left join lateral (
		select o.queue, o.status, o.priority, o.run_after, o.attempt, o.created_at, o.max_attempts, o.policy,
			o.status in ('READY', 'RUNNING') and not pgqueue._past_expiry({{ template "key expiry" "o" }}, p_now) as pending
		from pgqueue.task_live o where o.namespace = p_namespace and o.id = l.task_id limit 1
	) h on true
) on true
left join (
	lateral (
		select u.task_id, u.expires_at, u.fingerprint, u.policy_hash
		from pgqueue.unique_window u where u.namespace = p_namespace and u.key = k.window_hash limit 1
	) w
	left join lateral (
		select o.queue, o.status, o.priority, o.run_after, o.attempt, o.created_at
		from pgqueue.task o where o.namespace = p_namespace and o.id = w.task_id limit 1
	) t on true
) on true
$$;
