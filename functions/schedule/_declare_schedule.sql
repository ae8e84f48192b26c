-- Makes or changes a schedule. Returns its next time, which stays when only the task is another one.
create or replace function pgqueue._declare_schedule(p_schedule pgqueue.schedule, p_now timestamptz)
returns timestamptz
language plpgsql
volatile
as $$
declare
	s pgqueue.schedule := p_schedule;
	v_error text := pgqueue._schedule_error(p_schedule);
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	end if;
	s.zone := case when s.cron is not null then coalesce(s.zone, 'UTC') end;
	s.next_at := p_now; -- from here an interval counts
	s.next_at := pgqueue._next_at(s, p_now);
	insert into pgqueue.schedule as k (namespace, name, owner, task, cron, zone, every, catch_up, next_at, due_at, errors)
	values (s.namespace, s.name, s.owner, s.task, s.cron, s.zone, s.every, s.catch_up, s.next_at, s.next_at, 0)
	on conflict on constraint schedule_pkey do update
	set owner = coalesce(excluded.owner, k.owner), task = excluded.task, cron = excluded.cron, zone = excluded.zone, every = excluded.every,
		catch_up = excluded.catch_up,
		next_at = case when (k.cron, k.zone, k.every) is not distinct from (excluded.cron, excluded.zone, excluded.every) then k.next_at else excluded.next_at end,
		due_at = case when (k.cron, k.zone, k.every) is not distinct from (excluded.cron, excluded.zone, excluded.every) or k.due_at is null then k.due_at
			else excluded.due_at end
	where (k.owner <> excluded.owner) is not true
	returning k.next_at into s.next_at;
	if not found then
		raise exception using errcode = 'PQ009', message = format('schedule %s belongs to an owner other than %s', to_jsonb(s.name), to_jsonb(s.owner)),
			hint = 'Use a different name, or end the existing schedule with pgqueue.end_schedule().';
	end if;
	return s.next_at;
end
$$;
