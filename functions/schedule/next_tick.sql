create or replace function pgqueue.next_tick(
	cron text,
	zone text default null,
	after timestamptz default null)
returns timestamptz
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
as $$
declare
	v_error text := pgqueue._cron_length_error(next_tick.cron);
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	return pgqueue._next_tick(next_tick.cron, next_tick.zone, next_tick.after);
end
$$;
comment on function pgqueue.next_tick is
'The first time after another one at which a cron expression is due, in the time zone of a region. This is how schedules find their times.
cron: minute, hour, day of month, month and day of week, as in ''0 9 * * mon-fri''. Each is *, or a list of values, ranges (1-5) and steps (*/15, 8-18/2). Months and days of the week have English names of three letters; Sunday is 0 or 7. Where neither of the two day fields begins with *, one of them is enough. @hourly, @daily, @midnight, @weekly, @monthly, @yearly and @annually work too. At most 1,000 bytes.
zone: a region such as Europe/Berlin; default UTC. after: default now.
When the clocks change, a fixed hour is kept: 02:30 comes once on every day, and at 03:30 where the clocks skip it. An hour field that begins with * follows the time that passes: */15 * * * * is due every 15 minutes, also in an hour that comes twice.
Errors: 22023 the expression, the zone or the time is not valid, or no such day exists.';
