-- For _enqueue: handles a request whose active key is held by a pending task. p_holder: that task, as a receipt. p_id: the ID for a new
-- task. p_fixed_snapshot: see _enqueue. It returns one of these:
-- - The holder's receipt: REUSED, or REPLACED if _supersede gave it the payload of a LATEST request. If the request has a window key, the
--   caller has opened the window for p_id, and this function points it to the holder instead.
-- - CREATED: the active key went to p_id, and the caller must insert that task as the holder's follower.
-- - A race error, if the holder was changed after this transaction's snapshot.
-- - Null, if the holder has changed or was deleted meanwhile. The caller must read the key again.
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
				coalesce(r.active_key, pgqueue._derived_key(p_namespace, r.task_name, r.queue, r.payload)) end);
	elsif r.on_duplicate = 'LATEST' then
		p_holder := pgqueue._supersede(p_namespace, r, p_holder.task_id, p_id);
	elsif r.window_hash is not null then
		select pgqueue._policy_hash(t.max_attempts, t.policy) into v_policy_hash
		from pgqueue.task t where t.namespace = p_namespace and t.id = p_holder.task_id;
		if not found then -- the holder has ended and was deleted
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
