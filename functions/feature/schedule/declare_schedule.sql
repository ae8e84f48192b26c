create or replace function pgqueue.declare_schedule(
	name text,
	task jsonb,
	cron text default null,
	every interval default null,
	zone text default null,
	catch_up interval default null,
	owner text default null,
	namespace text default null,
	release bigint default null)
returns timestamptz
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "lookup profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('declare_schedule', declare_schedule.namespace);
	s pgqueue.schedule;
	v_declared record;
begin
	s.namespace := v_namespace;
	s.name := declare_schedule.name;
	s.owner := declare_schedule.owner;
	s.task := declare_schedule.task;
	s.cron := declare_schedule.cron;
	s.zone := declare_schedule.zone;
	s.every := declare_schedule.every;
	s.catch_up := declare_schedule.catch_up;
	v_declared := pgqueue._declare_schedule(s, pgqueue._now(), declare_schedule.release);
	if v_declared.changed then
		perform pgqueue._audit(v_namespace, 'declare_schedule', jsonb_build_object('name', s.name, 'task_name', s.task -> 'task_name',
			'cron', s.cron, 'every', s.every, 'zone', s.zone, 'catch_up', s.catch_up, 'owner', s.owner));
	end if;
	return v_declared.next_tick;
end
$$;
comment on function pgqueue.declare_schedule is
'Declares a recurring task, by cron expression or interval, and returns its next run time. It is idempotent, so applications can call it at every startup. Changing task or catch_up does not move the next run. New times apply from the moment of the change, so runs that are already due are still enqueued.
name: 1 to 200 bytes. task: an enqueue_many item without after, run_after, scheduled_at or expires_at, such as {"task_name": "report", "active_key": "daily"}. With an active key, a run is skipped while the previous task is pending. Each task''s scheduled_at is its run''s scheduled time, and expires_after counts from that time, even if the task is enqueued late.
cron: an expression such as ''0 9 * * mon-fri''; see pgqueue.next_tick. zone: its time zone, such as Europe/Berlin; default UTC. every: an interval of at least one second, in elapsed time from now, regardless of time zone. Pass either cron or every. An oversized step or a zone without effect raises a WARNING; see pgqueue.cron_warning.
catch_up: how to handle runs missed because run_schedules() was not called. By default only the latest is enqueued. With an interval, every missed run within it is enqueued. A run counts as missed after one minute.
owner: the declaring application; see declare_schedules. namespace: default ''default''.
release: the application''s release number, which must be positive; default none. The call is ignored, with a WARNING, if a higher release has declared or ended the schedule; see declaration_warnings. It then returns the stored next run time or, for an ended schedule, the one it would have had.
Errors: 22023 bad argument, PQ009 the schedule belongs to another owner.';
