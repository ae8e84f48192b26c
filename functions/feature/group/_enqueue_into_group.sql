-- For _enqueue: enqueues a request that has a group_id, and adds the new or existing task to that group. Returns the task's receipt, or an
-- error receipt if the request is rejected, the group is not open, or the task would come after the group's own task in a sequence. The
-- other parameters are passed on to _enqueue.
create or replace function pgqueue._enqueue_into_group(
	p_namespace text, p_request pgqueue._request, p_wait boolean, p_guarded boolean, p_fixed_snapshot boolean)
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	v_group uuid := r.group_id;
	v_receipt pgqueue.receipt := pgqueue._group_closed_error(p_namespace, v_group);
	v_error_receipt pgqueue.receipt;
begin
	if v_receipt.error_code is not null then
		return v_receipt;
	end if;
	r.group_id := null;
	r.grouped := true;
	perform from pgqueue._find_entry(p_namespace, v_group);
	if not found then
		v_receipt := pgqueue._enqueue(p_namespace, r, p_wait, p_guarded, p_fixed_snapshot);
	else
		-- The task that waits for this group is in a sequence. If the new member came later in the same sequence, the two tasks would wait
		-- for each other forever. This can be checked only after the enqueue, which decides whether the member is a new or an existing
		-- task. If the check fails, raise the private error code PQP02 to roll the enqueue back.
		begin
			v_receipt := pgqueue._enqueue(p_namespace, r, p_wait, p_guarded, p_fixed_snapshot);
			v_error_receipt := pgqueue._sequence_cycle_error(p_namespace, v_group, array[v_receipt]);
			if v_error_receipt.error_code is not null then
				raise sqlstate 'PQP02';
			end if;
		exception when sqlstate 'PQP02' then
			return v_error_receipt;
		end;
	end if;
	perform pgqueue._add_members(p_namespace, v_group, array[v_receipt]);
	return v_receipt;
end
$$;
