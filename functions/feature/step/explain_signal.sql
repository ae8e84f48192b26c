create or replace function pgqueue.explain_signal(
	task_id uuid,
	name text,
	value jsonb default null,
	namespace text default null)
returns setof pgqueue.signal_explanation
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('explain_signal', explain_signal.namespace);
	v_now timestamptz := pgqueue._now();
	v_value jsonb := coalesce(explain_signal.value, 'null');
	v_awaited text[] := pgqueue._awaited_signals(v_namespace, explain_signal.task_id, v_now);
	v_error constant text := pgqueue._size_error('value', v_value);
	v_generation uuid;
	v_stored jsonb;
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	select {{ template "signal generation" "t" }} into v_generation
	from pgqueue.task t
	where t.namespace = v_namespace and t.id = explain_signal.task_id;
	if found then
		select g.value into v_stored
		from pgqueue.signal g
		where g.namespace = v_namespace and g.task_id = explain_signal.task_id and g.generation = v_generation
			and g.name = explain_signal.name;
		if not found then -- check for a wait that is past its deadline, but whose timeout the handler has not yet recorded
			perform from pgqueue.step s
			where s.namespace = v_namespace and s.task_id = explain_signal.task_id and s.name = explain_signal.name
				and s.kind = 'SIGNAL' and s.signals is null and s.deadline <= v_now;
		end if;
		return next row(coalesce(pgqueue._comparable(v_stored) <> pgqueue._comparable(v_value), false), v_awaited,
			found and v_stored is null)::pgqueue.signal_explanation;
	end if;
end
$$;
comment on function pgqueue.explain_signal is
'Explains the result of send_signal: whether the stored signal of this name has another value, whether the wait for it has timed out, and which signals the task still waits for, which reveals a misspelled name. Returns no row for an unknown task.
name, value: as passed to send_signal. namespace: default ''default''. Errors: 22023 the value is too large or nested too deeply.';
