create or replace function pgqueue.require_match(
	statuses text[] default null,
	queue text default null,
	error text default null,
	error_contains text default null,
	cause text default null,
	discard_reason text default null,
	awaited_signal text default null)
returns void
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "free profile" }}
as $$
begin
	perform set_config('pgqueue.required_match', coalesce(nullif(jsonb_strip_nulls(jsonb_build_object(
		'statuses', require_match.statuses::text, 'queue', require_match.queue, 'error', require_match.error,
		'error_contains', require_match.error_contains, 'cause', require_match.cause, 'discard_reason', require_match.discard_reason,
		'awaited_signal', require_match.awaited_signal)), '{}')::text, ''), true);
end
$$;
comment on function pgqueue.require_match is
'Makes the following repairs in this transaction refuse the tasks that have ceased to match a search, for example because someone has retried them since. Each repair checks the tasks that it is about to change, after it has locked them. If any does not match, it changes none and raises PQ009, whose detail lists them as unmatched.
It applies to cancel, change_tasks, copy_task, delete_signal, delete_step, discard, discard_many, edit_task, replace_signal, retry, run_now, send_signal and time_out_signals. retry_many, and discard_many with unrelated_statuses, leave such tasks out instead. A call replaces the previous requirement, and one without arguments removes it.
statuses, queue, error, error_contains, cause, discard_reason, awaited_signal: as in find_tasks; default any. If one is invalid, the repair raises 22023.';
