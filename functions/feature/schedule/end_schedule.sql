create or replace function pgqueue.end_schedule(
	name text,
	namespace text default null)
returns void
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
as $$
declare
	v_namespace text := pgqueue._authorized('end_schedule', end_schedule.namespace);
begin
	delete from pgqueue.schedule s where s.namespace = v_namespace and s.name = end_schedule.name;
	if not found then
		perform pgqueue._raise_unknown_schedule(end_schedule.name);
	end if;
	perform pgqueue._audit(v_namespace, 'end_schedule', jsonb_build_object('name', end_schedule.name));
end
$$;
comment on function pgqueue.end_schedule is
'Ends a schedule. Tasks it has already enqueued are kept. namespace: default ''default''. Errors: PQ009 unknown schedule.';
