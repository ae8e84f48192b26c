create or replace function pgqueue.send_signal(
	name text,
	value jsonb default null,
	task_id uuid default null,
	task_name text default null,
	active_key text default null,
	namespace text default null)
returns pgqueue.signal_receipt
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('send_signal', send_signal.namespace);
	v_now timestamptz := pgqueue._now();
	v_value jsonb := coalesce(send_signal.value, 'null');
	v_id uuid := send_signal.task_id;
	v_error text := coalesce(pgqueue._name_error('name', send_signal.name, 200), pgqueue._size_error('value', send_signal.value), case
		when num_nonnulls(send_signal.task_name, send_signal.active_key) <> 2 * num_nulls(v_id)
			then 'pass either task_id, or task_name and active_key' end);
	v_error_receipt pgqueue.receipt := pgqueue._key_error('active_key', send_signal.active_key);
	v_key record;
	v_task record;
	v_wait record;
	v_total record;
	v_bytes integer;
	v_stored boolean := false;
	v_awaited text[];
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	elsif v_error_receipt.error_code is not null then
		perform pgqueue._raise(v_error_receipt);
	elsif v_id is null then
		v_key := pgqueue._find_key(v_namespace, send_signal.task_name, 'active_key', send_signal.active_key, v_now);
		if (v_key.ambiguity).error_code is not null then
			perform pgqueue._raise(v_key.ambiguity);
		end if;
		v_id := pgqueue._signalled_holder(v_namespace, v_key.hashes[1], v_now);
		if v_id is null then
			return row('NOT_FOUND', null, null)::pgqueue.signal_receipt;
		end if;
	end if;
	select t.status, t.lease_number, {{ template "signal generation" "t" }} as generation, t.suspended_in = t.lease_number as suspended
	into v_task
	from pgqueue.task t
	where t.namespace = v_namespace and t.id = v_id;
	if not found then
		return row('NOT_FOUND', null, null)::pgqueue.signal_receipt;
	end if;
	select min(s.deadline) filter (where s.signals is null) as deadline, max(s.lease_number) as lease_number into v_wait
	from pgqueue.step s
	where s.namespace = v_namespace and s.task_id = v_id and s.kind = 'SIGNAL'
		and send_signal.name = any (coalesce(s.signals, array[s.name]));
	if v_task.status <> 'SUCCESSFUL' and (v_wait.deadline <= v_now) is not true then
		if {{ template "match is required" }} then
			perform pgqueue._check_match(v_namespace, array[v_id]);
		end if;
		v_bytes := octet_length(v_value::text);
		insert into pgqueue.signal (namespace, task_id, generation, name, bytes, sent_at, value)
		values (v_namespace, v_id, v_task.generation, send_signal.name, v_bytes, v_now,
			case when pgqueue._require_primary_key('pgqueue.signal') then v_value end)
		on conflict do nothing;
		v_stored := found;
	end if;
	select count(g.value) as signals, sum(g.bytes) as bytes, bool_or(g.name = send_signal.name and g.value is not null) as sent,
		bool_or(not v_stored and g.name = send_signal.name and pgqueue._comparable(g.value) <> pgqueue._comparable(v_value)) as differs
	into v_total
	from pgqueue.signal g
	where g.namespace = v_namespace and g.task_id = v_id and g.generation = v_task.generation;
	if v_total.differs then
		raise notice using message = format('task %s already has signal %s with another value, which stays', v_id,
			to_jsonb(send_signal.name)), hint = 'To correct it, call pgqueue.replace_signal.';
	elsif v_stored and v_task.suspended and v_wait.lease_number is null then
		v_awaited := pgqueue._awaited_signals(v_namespace, v_id, v_now);
		if v_awaited <> '{}' then
			raise notice using message = format('task %s keeps signal %s for later, and still waits for %s', v_id,
				to_jsonb(send_signal.name), to_jsonb(v_awaited));
		end if;
	end if;
	if not v_stored then
		if {{ template "standby is synchronous" }} then
			perform pgqueue._await_standby_on_commit(v_namespace);
		end if;
		return row(case when v_total.sent then 'DUPLICATE' else 'TOO_LATE' end, v_id, v_task.status)::pgqueue.signal_receipt;
	end if;
	perform pgqueue._check_step_limits('signals', v_total.signals, v_total.bytes);
	if (case when v_wait.lease_number = v_task.lease_number then pgqueue._lock_suspended(v_namespace, v_id, v_task.lease_number) end) then
		perform pgqueue._notify(v_namespace, q) from pgqueue._resume(v_namespace, v_id, v_now) q;
	else
		perform pgqueue._defer_step_check(v_namespace, v_id);
	end if;
	if pgqueue._called_by_operator() then
		perform pgqueue._audit(v_namespace, 'send_signal', jsonb_build_object('name', send_signal.name), array[v_id]);
	end if;
	return row('SENT', v_id, v_task.status)::pgqueue.signal_receipt;
end
$$;
comment on function pgqueue.send_signal is
'Sends a named signal to a task, and makes the task due if it is waiting for it; see await_signal and await_any_signal. An early signal is kept, as is one for an unsuccessful task, which may be retried. A LATEST request for the task keeps its signals if the payload is equal, and otherwise drops them. The first signal of a name wins. Check the returned disposition: only SENT stores anything. A NOTICE says if a DUPLICATE has another value, or if the task waits for another signal; explain_signal returns the same facts.
The signal takes effect on commit. Until then await_signal cannot time out, and other senders of the same signal wait. Workers are not blocked.
name: 1 to 200 bytes. value: any JSON value up to 1 MiB; default JSON null. A task can have 1000 signals with 16 MiB in total. task_id: the task. task_name, active_key: instead of task_id, the pending task that holds this key, which is never a cancelled one. namespace: default ''default''.
Errors: 22023 bad argument or a limit is exceeded, PQ006 invalid key, PQ009 the key could name two tasks, 40001 above READ COMMITTED if the same signal or its timeout was committed after the snapshot.';
