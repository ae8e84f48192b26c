-- Checks the request's window key for _enqueue. If the key is already in use and has not expired, the function returns the receipt of the
-- task that was enqueued with it, or an error receipt (see _window_receipt). Otherwise it assigns the key to p_task_id, by inserting or
-- updating the key's row in unique_window, and returns null.
-- p_fixed_snapshot: true if the isolation level is above READ COMMITTED (see _enqueue).
--
-- _race_cause recognizes this function by its name, and reports a conflict in it as window_changed.
create or replace function pgqueue._take_window(p_namespace text, p_request pgqueue._request, p_task_id uuid, p_fixed_snapshot boolean)
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	v_now timestamptz;
	v_state pgqueue._key_state;
	v_receipt pgqueue.receipt;
begin
	loop
		v_now := pgqueue._now();
		perform from pgqueue.unique_window w where w.namespace = p_namespace and w.key = r.window_hash;
		if not found then
			insert into pgqueue.unique_window (namespace, key, task_id, fingerprint, policy_hash, task_name, window_key, accepted_at,
				expires_at)
			values (p_namespace, r.window_hash, p_task_id, r.fingerprint, r.policy_hash, r.task_name, r.window_key, v_now,
				case when pgqueue._require_primary_key('pgqueue.unique_window') then pgqueue._add_delay(v_now, r.window_length) end)
			on conflict do nothing;
		else
			select k.* into v_state from pgqueue._key_states(p_namespace, array[r.lock_key], array[r.window_hash], v_now) k;
			if r.grouped and v_now < v_state.expires_at and (v_state.window_task).status is not null then
				continue when not pgqueue._pin_tasks(p_namespace, array[(v_state.window_task).task_id]);
			end if;
			v_receipt := pgqueue._window_receipt(p_namespace, r, v_state, p_fixed_snapshot);
			if v_receipt.ordinal is not null then
				return v_receipt;
			end if;
			update pgqueue.unique_window w
			set task_id = p_task_id, task_status = null, fingerprint = r.fingerprint, policy_hash = r.policy_hash, accepted_at = v_now,
				expires_at = pgqueue._add_delay(v_now, r.window_length)
			where w.namespace = p_namespace and w.key = r.window_hash and (w.expires_at <= v_now) is true;
		end if;
		exit when found;
	end loop;
	return null;
end
$$;
