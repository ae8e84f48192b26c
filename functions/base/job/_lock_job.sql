-- Locks the maintenance job p_name of a namespace until the transaction ends, and returns the job's row in the table chore. The row is
-- inserted if it is missing. Returns null if the job is not due by p_due_by, or if another session has locked it. The caller does the job's
-- work and writes the next due time to the row.
--
-- If another session has locked the job and the job was due more than p_overdue ago, that session is assumed to be stalled. Instead of
-- returning null, the function then tries up to three substitute rows by the same rules. For the job 'archive', they are named 'archive 2',
-- 'archive 3' and 'archive 4'. A caller that gets a substitute row must do the job in a way that is safe if the stalled session resumes. If
-- p_overdue is null, no substitutes are tried.
--
-- p_max_pause: how far ahead the job's due time is ever set. A later one means that the clock was set back, and counts as overdue.
create or replace function pgqueue._lock_job(
	p_namespace text, p_name text, p_due_by timestamptz, p_overdue interval default null,
	p_max_pause interval default {{ template "longest job interval" }})
returns pgqueue.chore
language plpgsql
volatile
as $$
declare
	v_now constant timestamptz := pgqueue._now();
	v_first_due constant timestamptz := least(p_due_by, v_now);
	v_name text := p_name;
	v_due timestamptz;
	v_chore pgqueue.chore;
	v_lock_timeout text;
begin
	for v_next in 2 .. 5 loop
		select c.due_at into v_due from pgqueue.chore c where c.namespace = p_namespace and c.name between v_name and v_name
		order by c.name desc limit 1;
		if v_due > p_due_by then
			if v_due <= v_now + p_max_pause then
				return null;
			end if;
			v_due := '-infinity';
		elsif not found then
			v_lock_timeout := current_setting('lock_timeout');
			begin
				perform pgqueue._set_lock_timeout('50ms');
				insert into pgqueue.chore (namespace, name, due_at)
				values (p_namespace, v_name, case when pgqueue._require_primary_key('pgqueue.chore') then v_first_due end)
				on conflict do nothing;
				perform pgqueue._set_lock_timeout(v_lock_timeout);
			exception when lock_not_available then
				-- Another session has inserted the row and not yet committed. This session cannot see the row's due time, so it treats the
				-- job as overdue and the other session as stalled.
				v_due := '-infinity';
			end;
		end if;
		select c.* into v_chore
		from pgqueue.chore c
		where c.namespace = p_namespace and c.name between v_name and v_name
			and (c.due_at <= p_due_by or c.due_at > v_now + p_max_pause) and pgqueue._lockable(c.xmin, c.xmax, c.tableoid, c.ctid)
		order by c.name desc
		limit 1
		for update skip locked;
		exit when found or (v_due < v_now - p_overdue) is not true;
		v_name := p_name || ' ' || v_next;
	end loop;
	return v_chore;
end
$$;
