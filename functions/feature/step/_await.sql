-- Begins or checks a sleep, a wait for a signal or a wait for child tasks. The wait is stored as the step p_name. If the wait is over, the
-- function stores and returns DONE or TIMED_OUT. Otherwise it returns WAITING and a delay, and sets task.suspended_in to mark the task as
-- suspended. The task stays RUNNING until the worker snoozes it for that delay.
--
-- p_length: the duration of the sleep, or the timeout of the wait.
-- p_signals: for await_any_signal, the names of the signals, any of which ends the wait. These signals can still be sent after the wait has
-- timed out. If p_signals is null, a SIGNAL wait is for the signal named p_name, which cannot be sent after a timeout.
-- p_group_id, p_until: for a wait for children, the children's group and the condition that ends the wait.
create or replace function pgqueue._await(
	p_namespace text, p_task_id uuid, p_lease_number integer, p_name text, p_kind pgqueue.step_kind, p_length interval,
	p_signals text[] default null, p_group_id uuid default null, p_until pgqueue.child_condition default null)
returns pgqueue.signal_wait
language plpgsql
volatile
as $$
declare
	v_error text := coalesce(pgqueue._name_error('name', p_name, 200),
		case when (p_length between interval '0' and interval '3650 days') is not true then
		format('%s is %s, it must be from 0 to 3650 days', case when p_kind = 'SLEEP' then 'duration' else 'timeout' end,
			coalesce(p_length::text, 'null')) end);
	v_now timestamptz;
	v_generation uuid;
	v_deadline timestamptz;
	v_state pgqueue.step_state;
	v_signal text;
	v_signals text[];
	v_value jsonb;
	v_decided boolean;
	v_met boolean;
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	select {{ template "signal generation" "t" }} into v_generation
	from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_task_id and t.lease_number = p_lease_number and t.status = 'RUNNING'
	for no key update;
	if not found then
		perform pgqueue._raise_lease_lost(p_task_id, p_lease_number);
	end if;
	v_now := pgqueue._now();
	perform pgqueue._add_step(
		p_namespace, p_task_id, p_lease_number, p_name, p_kind, 'WAITING', v_now, null, pgqueue._add_delay(v_now, p_length), p_signals,
		p_group_id, p_until);
	select s.state, s.result, s.deadline, s.signals into v_state, v_value, v_deadline, v_signals
	from pgqueue.step s
	where s.namespace = p_namespace and s.task_id = p_task_id and s.name = p_name;
	if v_state <> 'WAITING' then
		return row(v_state, case when v_state = 'DONE' then v_signals[1] end, v_value, null)::pgqueue.signal_wait;
	elsif v_deadline is null then -- delete_step_errors has reopened this wait, so it needs a new deadline
		v_deadline := pgqueue._add_delay(v_now, p_length);
		update pgqueue.step s set deadline = v_deadline where s.namespace = p_namespace and s.task_id = p_task_id and s.name = p_name;
	end if;

	v_decided := v_deadline <= v_now;
	if p_signals is not null then
		select g.name, g.value into v_signal, v_value
		from pgqueue.signal g
		where g.namespace = p_namespace and g.task_id = p_task_id and g.generation = v_generation and g.name = any (p_signals)
		order by g.value is null, g.sent_at, g.name
		limit 1;
		if found and v_value is null then
			raise exception using errcode = '22023',
				message = format('signal %s can no longer be sent, because a wait with its name has timed out', to_jsonb(v_signal)),
				hint = 'Use await_any_signal for every wait for this signal.';
		end if;
		v_decided := v_decided or found;
	elsif p_kind = 'SIGNAL' then
		if v_decided then
			perform pgqueue._time_out(p_namespace, p_task_id, v_generation, p_name, v_now);
		end if;
		select g.value into v_value
		from pgqueue.signal g
		where g.namespace = p_namespace and g.task_id = p_task_id and g.generation = v_generation and g.name = p_name;
		v_decided := found;
	elsif p_until is not null then
		select o.met, o.outcomes into v_met, v_value from pgqueue._child_outcomes(p_namespace, p_group_id, p_until) o;
		v_decided := v_decided or v_met;
	end if;
	if v_value ? {{ template "envelope mark" }} then
		perform pgqueue._require_key_of(p_namespace, p_task_id, p_lease_number, v_value);
		if not pgqueue._worker_can_decode(p_namespace, p_task_id, v_value) then -- its snooze passes the task to one that can
			return row(v_state, null, null, interval '0')::pgqueue.signal_wait;
		end if;
	end if;
	if v_decided then
		v_state := case when p_kind = 'SIGNAL' and v_value is null or not v_met then 'TIMED_OUT' else 'DONE' end::pgqueue.step_state;
		v_signals := case when v_signal is null then p_signals else array[v_signal] end;
		update pgqueue.step s
		set state = v_state, result = v_value, signals = v_signals, saved_at = v_now, lease_number = p_lease_number
		where s.namespace = p_namespace and s.task_id = p_task_id and s.name = p_name;
		return row(v_state, v_signal, v_value, null)::pgqueue.signal_wait;
	end if;
	update pgqueue.step s
	set lease_number = p_lease_number, signals = p_signals
	where s.namespace = p_namespace and s.task_id = p_task_id and s.name = p_name
		and (s.lease_number <> p_lease_number or s.signals <> p_signals);
	update pgqueue.task_live t set suspended_in = p_lease_number where t.namespace = p_namespace and t.id = p_task_id;
	return row(v_state, null, null, case when v_deadline > v_now then v_deadline - v_now else interval '1 second' end)::pgqueue.signal_wait;
end
$$;
