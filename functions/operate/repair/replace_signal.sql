create or replace function pgqueue.replace_signal(
	task_id uuid,
	name text,
	value jsonb default null,
	namespace text default null)
returns boolean
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('replace_signal', replace_signal.namespace);
	v_error text := pgqueue._size_error('value', replace_signal.value);
	v_value jsonb := coalesce(replace_signal.value, 'null');
	v_bytes integer := octet_length(v_value::text);
	v_generation uuid;
	v_now timestamptz;
	v_total record;
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	v_generation := pgqueue._lock_steps(v_namespace, replace_signal.task_id, replace_signal.name, 'replace a signal of');
	v_now := pgqueue._now();
	perform from pgqueue.signal g
	where g.namespace = v_namespace and g.task_id = replace_signal.task_id and g.generation = v_generation and g.name = replace_signal.name
		and pgqueue._comparable(g.value) = pgqueue._comparable(v_value);
	if found then
		return false;
	end if;
	loop -- repeats if another transaction sends this signal between the delete and the insert
		perform pgqueue._delete_signal(v_namespace, replace_signal.task_id, v_generation, replace_signal.name);
		insert into pgqueue.signal (namespace, task_id, generation, name, bytes, sent_at, value)
		values (v_namespace, replace_signal.task_id, v_generation, replace_signal.name, v_bytes, v_now,
			case when pgqueue._require_primary_key('pgqueue.signal') then v_value end)
		on conflict do nothing;
		exit when found;
	end loop;
	select count(g.value) as signals, sum(g.bytes) as bytes into v_total
	from pgqueue.signal g
	where g.namespace = v_namespace and g.task_id = replace_signal.task_id and g.generation = v_generation;
	perform pgqueue._check_step_limits('signals', v_total.signals, v_total.bytes);
	perform pgqueue._notify(v_namespace, q) from pgqueue._resume(v_namespace, replace_signal.task_id, v_now) q;
	perform pgqueue._audit(v_namespace, 'replace_signal', jsonb_build_object('name', replace_signal.name), array[replace_signal.task_id]);
	return true;
end
$$;
comment on function pgqueue.replace_signal is
'Sends a signal in place of an earlier one or its timeout, if any. Returns false if the task has this value already. The handler receives the new value when it next runs, and does not repeat its saved steps. A task that waits for the signal becomes due; an unsuccessful one still needs retry.
name, value: as in send_signal. namespace: default ''default''.
Errors: PQ008 unknown task, PQ009 the task is RUNNING or SUCCESSFUL, 22023 bad argument or a limit is exceeded.';
