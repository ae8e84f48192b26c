-- Handles a request whose active key is held by a pending task, for _enqueue. p_holder: that task, as a receipt. p_id: the ID to use if a
-- new task is needed. p_fixed_snapshot: see _enqueue. The result is one of these:
-- - A REUSED receipt for the holder, which is unchanged. For LATEST, see _supersede.
-- - A REPLACED receipt for the holder. The request has on_duplicate = 'LATEST', and _supersede has given the holder the request's payload.
-- - A CREATED receipt. _supersede has transferred the active key to p_id. The caller must insert that task, and make it wait for the old
--   holder to end.
-- - An error receipt (see _race_error), if the holder was changed after this transaction's snapshot.
-- - Null, if the holder was changed or deleted during this call. The caller must read the key again.
--
-- If the request has a window key, the caller has already pointed that key to p_id. For REUSED and REPLACED, this function points it to the
-- holder instead.
create or replace function pgqueue._handle_duplicate(
	p_namespace text, p_request pgqueue._request, p_holder pgqueue.receipt, p_id uuid, p_fixed_snapshot boolean)
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	v_policy_hash bytea;
begin
	if r.grouped is true and not pgqueue._pin_tasks(p_namespace, array[p_holder.task_id]) then
		return null;
	elsif p_fixed_snapshot and pgqueue._changed_since_snapshot(p_namespace, p_holder.task_id) then
		return pgqueue._race_error('holder_changed', r.task_name, r.active_key, null, p_holder.task_id,
			case when r.window_hash is null and r.on_duplicate is distinct from 'LATEST' then
				coalesce(r.active_key,
					pgqueue._derived_key(p_namespace, pgqueue._key_name(p_namespace, r.task_name), r.queue, r.payload)) end);
	elsif r.on_duplicate = 'LATEST' then
		p_holder := pgqueue._supersede(p_namespace, r, p_holder.task_id, p_id);
	elsif r.window_hash is not null then
		-- The policy must belong to the version of the task that the receipt describes.
		select pgqueue._policy_hash(t.max_attempts, t.policy) into v_policy_hash
		from pgqueue.task t
		where t.namespace = p_namespace and t.id = p_holder.task_id
			and ((t.status, t.attempt, t.queue, t.priority, t.run_after)
				= (p_holder.status, p_holder.attempt, p_holder.queue, p_holder.priority, p_holder.run_after)) is true;
		if not found then -- the holder has changed or was deleted
			return null;
		end if;
		p_holder.policy_drift := v_policy_hash <> r.policy_hash;
		r.policy_hash := v_policy_hash;
	end if;
	if r.window_hash is not null and p_holder.disposition <> 'CREATED' then
		r.lock_key := null;
		perform pgqueue._update_key_rows(p_namespace, r, p_holder.task_id, pgqueue._now());
	end if;
	return p_holder;
end
$$;
