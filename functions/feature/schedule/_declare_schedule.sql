-- Creates or updates a schedule, and returns its next run time as next_tick. An update keeps the existing next run time unless the cron
-- expression, zone or interval changes. The OUT parameter "changed" is false if the schedule already had this definition. Raises an error
-- if the schedule is invalid or belongs to another owner.
create or replace function pgqueue._declare_schedule(
	p_schedule pgqueue.schedule, p_now timestamptz, out next_tick timestamptz, out changed boolean)
returns record
language plpgsql
volatile
as $$
declare
	s pgqueue.schedule := p_schedule;
	v_error text := pgqueue._schedule_error(p_schedule);
	v_parts text[];
	v_warning text;
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	-- Move an @every interval from the cron expression to s.every, and a CRON_TZ= time zone to s.zone, because all clients expect them in
	-- those columns.
	v_parts := pgqueue._cron_parts(s.cron);
	if v_parts[3] is not null then
		s.every := pgqueue._cron_every(v_parts[3]);
		s.cron := null;
	elsif v_parts[1] is not null then
		s.cron := v_parts[2];
	end if;
	s.zone := case when s.cron is not null then coalesce(v_parts[1], pgqueue._cron_zone(s.zone), 'UTC') end;
	s.next_at := case when s.cron is null then pgqueue._add_delay(p_now, s.every)
		else pgqueue._next_tick(p_schedule.cron, s.zone, p_now) end;
	insert into pgqueue.schedule as k (namespace, name, owner, task, cron, zone, every, catch_up, next_at, due_at, errors)
	values (s.namespace, s.name, s.owner, s.task, s.cron, s.zone, s.every, s.catch_up, s.next_at, s.next_at, 0)
	on conflict on constraint schedule_pkey do update
	set owner = coalesce(excluded.owner, k.owner), task = excluded.task, cron = excluded.cron, zone = excluded.zone, every = excluded.every,
		catch_up = excluded.catch_up,
		next_at = case when (k.cron, lower(k.zone), k.every) is not distinct from (excluded.cron, lower(excluded.zone), excluded.every)
			then k.next_at else excluded.next_at end,
		due_at = case when (k.cron, lower(k.zone), k.every) is not distinct from (excluded.cron, lower(excluded.zone), excluded.every)
			or k.due_at is null then k.due_at
			else excluded.due_at end
	where (k.owner <> excluded.owner) is not true
		and ((k.owner, k.task::text, k.cron, k.zone)
				is distinct from (coalesce(excluded.owner, k.owner), excluded.task::text, excluded.cron, excluded.zone)
			or not (pgqueue._same_interval(k.every, excluded.every) and pgqueue._same_interval(k.catch_up, excluded.catch_up)))
	returning k.next_at into next_tick;
	changed := found;
	if not changed then
		select k.next_at into next_tick
		from pgqueue.schedule k
		where k.namespace = s.namespace and k.name = s.name and (k.owner <> s.owner) is not true;
	end if;
	if not found then
		raise exception using errcode = 'PQ009',
			message = format('schedule %s belongs to an owner other than %s', to_jsonb(s.name), to_jsonb(s.owner)),
			hint = 'Use a different name, or end the existing schedule with pgqueue.end_schedule().';
	end if;
	v_warning := pgqueue._cron_warning(p_schedule.cron, p_schedule.zone);
	if v_warning is not null then
		raise warning 'schedule %: %', to_jsonb(s.name), v_warning;
	end if;
end
$$;
