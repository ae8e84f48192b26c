-- Does the work of release_stale in one namespace.
-- p_max_batches, p_time_limit: the limits for checking resource keys while that is overdue, p_max in each batch. p_isolate: see _run_batch.
-- keys: the number of deleted active keys. unfinished: whether the check of resource keys is still overdue.
create or replace function pgqueue._release_stale(
	p_namespace text, p_max integer, p_max_batches integer default 1, p_time_limit interval default null, p_isolate boolean default false,
	out keys bigint, out unfinished boolean)
returns record
language plpgsql
volatile
{{ template "indexed profile" }}
as $$
declare
	v_began constant timestamptz := pgqueue._now();
begin
	perform from pgqueue.unique_lock l where l.namespace = p_namespace order by l.key limit 1;
	keys := case when found then pgqueue._release_stale_keys(p_namespace, p_max, p_isolate) else 0 end;
	for v_batch in 1 .. p_max_batches loop
		unfinished := pgqueue._prune_resource_keys(p_namespace, p_max, p_isolate);
		exit when not unfinished or pgqueue._now() - v_began >= pgqueue._time_allowed(p_time_limit);
	end loop;
	perform pgqueue._prune_rotations(p_namespace, p_max, p_isolate);
exception when {{ template "bad row" }} then
	if p_isolate then
		raise;
	end if;
	select r.keys, r.unfinished into keys, unfinished from pgqueue._release_stale(p_namespace, p_max, p_max_batches, p_time_limit, true) r;
end
$$;
