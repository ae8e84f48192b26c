-- Enqueues the task for one tick (scheduled time) of a due schedule, and updates the schedule's row with the result and the next due time.
-- Both are written in one transaction, so a tick is neither duplicated nor lost. Returns the new task's queue for the caller to notify, or
-- null if no task was created.
--
-- If several ticks were missed, only the latest is enqueued by default. If the schedule has a catch_up interval, each call instead enqueues
-- the oldest missed tick that is no older than catch_up. A catch_up of less than a minute counts as a minute.
--
-- A tick whose active key is held is normally skipped. But missed ticks would all meet the task of the first one, so they wait for the key
-- instead. Ticks after the downtime (missed_until) do not wait, or a schedule whose task outlasts its period would never catch up.
--
-- If the enqueue fails, the schedule is tried again after a delay that grows to 60 seconds. If the tick outlives catch_up meanwhile, these
-- tries become rehearsals, so that the error is reported until its cause is gone, however far off the next tick is.
create or replace function pgqueue._run_schedule(p_schedule pgqueue.schedule, p_now timestamptz)
returns text
language plpgsql
volatile
as $$
declare
	s pgqueue.schedule := p_schedule;
	v_oldest timestamptz := p_now - pgqueue._normalize_interval(least(greatest(s.catch_up, interval '1 minute'), interval '1000 years'));
	v_next timestamptz;
	v_receipt pgqueue.receipt;
	v_waits boolean;
begin
	s.error := null;
	begin
		if s.catch_up is null and s.next_at <= p_now then
			s.next_at := pgqueue._schedule_latest_tick(s, p_now);
		elsif s.next_at < v_oldest then
			s.next_at := pgqueue._schedule_next_tick(s, v_oldest);
		end if;
		if s.next_at <= p_now then
			v_next := pgqueue._schedule_next_tick(s, s.next_at);
			v_receipt := pgqueue._enqueue_tick(s);
			s.error := v_receipt.error_message;
			if s.catch_up is not null and v_receipt.disposition = 'REUSED' and v_receipt.duplicate_match = 'ACTIVE' then
				if s.missed_until is null and s.last_disposition = 'CREATED' and s.last_task_id = v_receipt.task_id then
					s.missed_until := v_receipt.created_at;
				end if;
				v_waits := s.next_at <= s.missed_until;
			end if;
			if s.error is null and v_waits is not true then
				s.last_at := s.next_at;
				s.last_task_id := v_receipt.task_id;
				s.last_disposition := v_receipt.disposition;
				s.next_at := v_next;
			end if;
		elsif s.errors > 0 then
			s.error := pgqueue._rehearse_tick(s);
		end if;
	exception when others then -- an error must not block other schedules
		s.error := sqlerrm;
	end;
	s.errors := case when s.error is null then 0 else s.errors + 1 end;
	s.failing_since := case when s.error is not null then least(s.failing_since, s.next_at, p_now) end;
	if s.errors >= {{ template "repeated rejections" }} then
		perform set_config('pgqueue.schedule_rejected', 'true', true); -- spares run_job a search while all schedules work
	end if;
	s.due_at := case when v_waits then p_now + interval '1 second' when s.error is null then s.next_at
		else least(p_now + least(s.errors, 60) * interval '1 second', case when s.next_at > p_now then s.next_at end) end;
	s.missed_until := case when s.next_at <= p_now then s.missed_until end;
	update pgqueue.schedule c
	set next_at = s.next_at, due_at = s.due_at, last_at = s.last_at, last_task_id = s.last_task_id, last_disposition = s.last_disposition,
		error = s.error, errors = s.errors, failing_since = s.failing_since, missed_until = s.missed_until
	where c.namespace = p_schedule.namespace and c.name = s.name;
	return case v_receipt.disposition when 'CREATED' then v_receipt.queue end;
end
$$;
