create or replace function pgqueue.discard(
	task_id uuid,
	namespace text default null)
returns void
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('discard', discard.namespace);
	v_now timestamptz := pgqueue._now();
	v_statuses pgqueue.task_status[] := pgqueue._discardable_statuses(v_namespace, discard.task_id);
begin
	if not pgqueue._reopen(v_namespace, discard.task_id, v_statuses) then
		perform pgqueue._raise_invalid_state(v_namespace, 'discard', discard.task_id, 'READY, FAILED or LOST');
	end if;
	perform pgqueue._check_match(v_namespace, array[discard.task_id]);
	perform pgqueue._notify(v_namespace, q)
	from pgqueue._end_tasks(v_namespace, array[discard.task_id], '{DISCARDED}', v_now) e, pgqueue._on_ended(v_namespace, e.ended) q;
	perform pgqueue._audit(v_namespace, 'discard', null, array[discard.task_id]);
end
$$;
comment on function pgqueue.discard is
'Marks a READY, FAILED or LOST task DISCARDED and releases its active key. Its sequence continues without it. A DISCARDED task is accepted too if it halts its sequence. Errors: PQ008 unknown task, PQ009 the task is in another state (use pgqueue.cancel for a RUNNING task).';
