-- Calls _enqueue in an exception block and returns its receipt. It is used where a concurrent transaction can make _enqueue fail:
-- - At REPEATABLE READ or SERIALIZABLE, a key may have changed after the snapshot.
-- - A wait for a lock may exceed lock_timeout, or be forbidden because p_wait is false.
-- The block then rolls back the writes of _enqueue, and the error is returned in the receipt. The caller's transaction stays usable.
--
-- If _enqueue fails because the task that holds the active key was updated after the snapshot, the enqueue may still succeed. _fresh_read
-- looks up the key's current holder. If that is still the same task, this function returns a receipt for that task instead of the error.
create or replace function pgqueue._guarded_enqueue(p_namespace text, p_request pgqueue._request, p_wait boolean)
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	v_fixed_snapshot boolean := current_setting('transaction_isolation') in ('repeatable read', 'serializable');
	v_lock_timeout text := current_setting('lock_timeout');
	-- The lock_timeout to use if p_wait is false, in milliseconds. INSERT has no NOWAIT option, so the shortest possible timeout is used
	-- instead. The timeout is meant for waits on a key that another transaction has locked, but it also aborts other waits, such as for a
	-- table lock. In that case the enqueue is repeated with a longer timeout.
	v_timeout_ms integer := 1;
	v_receipt pgqueue.receipt;
	v_fresh pgqueue.receipt;
	v_context text;
begin
	if pg_is_in_recovery() then
		-- Detecting a duplicate needs no write, so without this check the call could succeed on a standby and return stale data.
		raise exception using errcode = '25006', message = 'pgqueue: this server is in recovery; tasks are enqueued on the primary';
	end if;
	loop
		begin
			if not p_wait then
				perform pgqueue._set_lock_timeout(v_timeout_ms || 'ms');
			end if;
			v_receipt := pgqueue._enqueue(p_namespace, p_request, p_wait, true, v_fixed_snapshot);
			if v_receipt.error_code = '40001' then
				-- _enqueue detected a conflict with another transaction, but may already have taken the window key. Roll that back.
				raise sqlstate 'PQP00';
			elsif not p_wait then
				perform pgqueue._set_lock_timeout(v_lock_timeout);
			end if;
			exit;
		exception
			when sqlstate 'PQP00' then
				exit;
			when lock_not_available then
				get stacked diagnostics v_context = pg_exception_context;
				if pgqueue._waited_for_row(v_context, (case when p_wait then v_lock_timeout else v_timeout_ms || 'ms' end)::interval) then
					return pgqueue._race_error(case when p_wait then 'lock_timeout' else 'busy' end, p_request.task_name,
						p_request.active_key, sqlerrm);
				elsif p_wait or v_timeout_ms * interval '1 millisecond' >= nullif(v_lock_timeout, '0')::interval then
					return pgqueue._error_receipt('55P03', 'timed out waiting for a lock other than a key''s: ' || sqlerrm);
				end if;
				v_timeout_ms := least(4 * v_timeout_ms, 1000);
			when serialization_failure or unique_violation then
				get stacked diagnostics v_context = pg_exception_context;
				v_receipt := pgqueue._race_error(pgqueue._race_cause(v_context), p_request.task_name, p_request.active_key, sqlerrm);
				-- The read/write conflicts of SERIALIZABLE have this detail in every language. They do not tell whether the key has
				-- changed, so the cause, on which callers may branch, then only says what the enqueue was doing.
				get stacked diagnostics v_context = pg_exception_detail;
				if starts_with(v_context, 'Reason code:') then
					v_receipt.error_message := 'unique_enqueue_race: this SERIALIZABLE transaction conflicts with another, '
						'whose keys may be different: ' || sqlerrm;
				end if;
				return v_receipt;
		end;
	end loop;
	if v_receipt.error_detail ->> 'fresh_read_key' is not null then
		v_fresh := pgqueue._fresh_read(p_namespace, p_request.task_name, v_receipt.error_detail ->> 'fresh_read_key');
		if v_fresh.task_id = (v_receipt.error_detail ->> 'holder_id')::uuid then
			return v_fresh;
		end if;
	end if;
	return v_receipt;
end
$$;
