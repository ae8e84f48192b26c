-- Handles a request with on_duplicate = LATEST whose active key is held by the pending task p_holder_id. There are four possible results:
--   - A REPLACED receipt: the holder was READY, and now has the request's payload and options.
--   - A CREATED receipt: the holder has started, and the key now belongs to the new task ID p_id. The caller must insert that task as the
--     holder's follower, which starts only after the holder has settled.
--   - A REUSED receipt: the request is a copy or an import (it has requested_at), and has expired or is no newer than the holder's payload.
--   - Null: the holder may have changed, and the caller must read the key again.
--
-- If the holder's row is locked, the function treats the holder as started, so that producers and workers do not wait for each other.
-- The exception is a holder that is waiting for an earlier task with the same key, for a group or for its turn in a sequence. Such a holder
-- cannot have started, and a follower would bypass its dependencies. So the function waits for the holder's row lock and then returns null.
create or replace function pgqueue._supersede(p_namespace text, p_request pgqueue._request, p_holder_id uuid, p_id uuid)
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	v_dependent boolean;
	v_expires_at timestamptz;
	v_request_expired boolean;
	v_receipt pgqueue.receipt;
begin
	perform from pgqueue.unique_lock l
	where l.namespace = p_namespace and l.key = p_request.lock_key and l.task_id = p_holder_id
	for update;
	if not found then
		return null;
	elsif p_request.requested_at is not null then
		v_request_expired := pgqueue._past_expiry(p_request.expires_at, pgqueue._now());
		-- The holder's payload cannot change while the key is locked.
		perform from pgqueue.task_live t
		where t.namespace = p_namespace and t.id = p_holder_id
			and (v_request_expired or {{ template "payload time" "t" }} >= p_request.requested_at);
		if found then
			select (h.receipt).* into v_receipt from pgqueue._holder(p_namespace, p_request.lock_key) h where h.pending;
			return case when found then v_receipt end;
		end if;
	end if;
	v_receipt := (pgqueue._replace_tasks(p_namespace, array[p_request], array[p_id]))[1];
	if v_receipt.ordinal is not null then
		return v_receipt;
	end if;
	select not pgqueue._checked_by_claims(t.waits_for), t.expires_at into v_dependent, v_expires_at
	from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_holder_id and t.status in ('READY', 'RUNNING');
	if not found or v_expires_at <= pgqueue._now() then
		return null;
	elsif v_dependent then
		begin
			perform from pgqueue.task_live t where t.namespace = p_namespace and t.id = p_holder_id and t.status = 'READY'
			for no key update;
			-- The lock was taken only to wait for the other transaction, so raise an error to roll back this block and release the lock.
			-- Keeping it could block a worker: if the holder was claimed during the wait, PostgreSQL still locks its row, although the row
			-- no longer matches status = 'READY'.
			raise no_data_found;
		exception when no_data_found then
			return null;
		end;
	end if;
	-- Record the old holder in unique_lock.beside, so that it gets the key back if the new task is discarded.
	update pgqueue.unique_lock l
	set task_id = p_id, beside = p_holder_id || l.beside
	where l.namespace = p_namespace and l.key = p_request.lock_key;
	v_receipt.task_id := p_id;
	v_receipt.disposition := 'CREATED';
	return v_receipt;
end
$$;
