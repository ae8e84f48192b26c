-- The fast path for one task without rare options. The public functions send all other requests to the gate themselves.
--
-- It looks up the key, if there is one, and then either inserts the task or reads the holder. Anything else goes to the gate: a declared type, an invalid
-- argument, or a key that is not simply held or free.
--
-- Each transaction compiles every expression that it reaches, including the branches not taken, and that costs more than evaluating it. So each
-- argument and operator counts here: measure changes with bench/instructions.
create or replace function pgqueue._enqueue(
	p_namespace text, p_task_name text, p_payload jsonb, p_queue text, p_priority integer, p_active_key text, p_max_attempts integer, p_resource_keys text[],
	p_metadata jsonb, p_unique boolean)
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	v_plain boolean;
	v_key uuid;
	v_now timestamptz;
	v_begun timestamptz;
	v_id uuid;
	v_metadata jsonb;
	v record;
begin
	if num_nonnulls(p_priority, p_max_attempts, p_metadata, p_resource_keys) = 0 then -- the planner removes the checks of constant nulls
		v_plain := pgqueue._plain(p_namespace, p_task_name, p_queue, p_active_key, null, null, p_payload, 0);
	elsif p_metadata is null and p_resource_keys is null then
		v_plain := pgqueue._plain(p_namespace, p_task_name, p_queue, p_active_key, p_priority, p_max_attempts, p_payload, 0);
	else
		v_plain := pgqueue._plain(p_namespace, p_task_name, p_queue, p_active_key, p_priority, p_max_attempts, p_payload, 0)
			and pgqueue._plain_extras(p_metadata, p_resource_keys);
		v_metadata := nullif(p_metadata, 'null');
	end if;
	if v_plain and current_setting('transaction_isolation') || current_setting('lock_timeout') = 'read committed0' and not pg_is_in_recovery() then
		perform from pgqueue.task_type y where y.namespace = p_namespace and y.name = p_task_name;
		if not found and p_active_key is not null then
			v_key := pgqueue._lock_key(p_task_name, p_active_key);
			perform from pgqueue.unique_lock l where l.namespace = p_namespace and l.key = v_key; -- not the holder yet, because most keys are new
		end if;
		if not found then
			if v_key is null then
				v_now := pgqueue._now();
				v_id := pgqueue._new_id(v_now);
			else
				v_begun := pgqueue._now();
				v_id := pgqueue._new_id(v_begun);
				insert into pgqueue.unique_lock (namespace, key, task_id)
				values (p_namespace, v_key, v_id)
				on conflict do nothing;
				-- Until now another task may have had the key, and the new one must be dated after it.
				v_now := pgqueue._now();
				if found and v_now - v_begun >= interval '1 millisecond' then
					v_id := pgqueue._new_id(v_now);
					perform pgqueue._restamp(p_namespace, v_key, null, null, v_id, v_now);
				end if;
			end if;
			if v_key is null or found then
				insert into pgqueue.task_live (namespace, id, name, queue, status, claimable, priority, max_attempts, run_after, created_at, lock_key, active_key,
					payload, metadata, resource_keys)
				values (p_namespace, v_id, p_task_name, coalesce(p_queue, 'default'), 'READY', true, coalesce(p_priority, 0), coalesce(p_max_attempts, 10),
					v_now, v_now, v_key, p_active_key, coalesce(p_payload, 'null'), v_metadata, p_resource_keys);
				return row(1, v_id, 'CREATED', null, false, coalesce(p_queue, 'default'), 'READY', coalesce(p_priority, 0), v_now, 0, v_now,
					null, null, null, null, null)::pgqueue.receipt;
			end if;
		elsif v_key is not null then
			-- Not by _holder, which also answers for keys whose task is gone: a duplicate would cost an eighth more.
			select row(1, h.id, 'REUSED', 'ACTIVE', false, h.queue, h.status, h.priority, h.run_after, h.attempt, h.created_at,
				null, null, null, null, null)::pgqueue.receipt as receipt into v
			from pgqueue.task_live h
			where h.namespace = p_namespace and h.id = (select l.task_id from pgqueue.unique_lock l where l.namespace = p_namespace and l.key = v_key)
				and h.status in ('READY', 'RUNNING');
			if found then
				return v.receipt;
			end if;
		end if;
	end if;
	return pgqueue._gate(p_namespace, row(p_task_name, p_payload, p_queue, p_priority, null, null, p_active_key, null, null, p_max_attempts, null, null, null, null,
		p_resource_keys, p_metadata, null, null, null, null, null, null, p_unique, 1, false, null, null)::pgqueue._request, true);
end
$$;
