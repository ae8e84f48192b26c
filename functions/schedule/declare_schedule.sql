create or replace function pgqueue.declare_schedule(
	name text,
	task jsonb,
	cron text default null,
	every interval default null,
	zone text default null,
	catch_up interval default null,
	owner text default null,
	namespace text default null)
returns timestamptz
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
as $$
declare
	v_namespace text := pgqueue._authorized('declare_schedule', declare_schedule.namespace);
	s pgqueue.schedule;
begin
	s.namespace := v_namespace;
	s.name := declare_schedule.name;
	s.owner := declare_schedule.owner;
	s.task := declare_schedule.task;
	s.cron := declare_schedule.cron;
	s.zone := declare_schedule.zone;
	s.every := declare_schedule.every;
	s.catch_up := declare_schedule.catch_up;
	return pgqueue._declare_schedule(s, pgqueue._now());
end
$$;
comment on function pgqueue.declare_schedule is
'Enqueues a task again and again, at the times of a cron expression or at intervals. Returns the next time. Declaring the same again changes nothing, so a program can do it whenever it starts; a new task or catch_up leaves the next time as it is.
name: 1 to 200 bytes. task: an item of pgqueue.enqueue_many without after, run_after and scheduled_at, as in {"task_name": "report", "active_key": "daily"}. With an active key a time is passed over while the task before it waits or runs. The task''s scheduled_at is the time it is for.
cron: an expression such as ''0 9 * * mon-fri'', see pgqueue.next_tick, in the time zone of a region (zone, as in Europe/Berlin; default UTC). every: an interval of a second or more, counted in elapsed time from now, and so the same in every zone. Give one of the two.
catch_up: what to do with times that passed while nobody called run_schedules(). Default: the latest one is made up for, once. With an interval, every missed run within it is enqueued. A run counts as missed after one minute.
owner: who declares it; see declare_schedules. namespace: default ''default''.
Errors: 22023 bad argument, PQ009 the schedule belongs to another owner.';
