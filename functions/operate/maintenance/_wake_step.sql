{{- /* The longest time between two searches beside an old snapshot. */ -}}
{{- $maxSearchPause := "interval '5 minutes'" -}}
-- Runs one bounded step of each job for waiting tasks, and returns the step's state (see "Maintenance" in README.md). The cursors are saved
-- in the table chore, in the row 'wake'. If that row is not due by p_due_by or cannot be locked (see _lock_job), the function does nothing
-- and returns null. p_time_limit applies to each job whose cost depends on what the tasks have stored; see _run_slices.
--
-- Searching the indexes for waiting tasks is slow while an old snapshot prevents vacuuming, because the search reads every dead index
-- entry. So when _defer_cleanup has detected such a snapshot, a step searches only if a second row, 'search', is due. That row is scheduled
-- so that searching steps take 1% of the elapsed time. The steps in between do only work that needs no search.
create or replace function pgqueue._wake_step(p_namespace text, p_due_by timestamptz, p_time_limit interval)
returns pgqueue._sweep
language plpgsql
volatile
as $$
declare
	v_now timestamptz := pgqueue._now();
	v_chore pgqueue.chore := pgqueue._lock_job(p_namespace, 'wake', p_due_by, '2 seconds');
	v_search pgqueue.chore;
	s pgqueue._sweep := row(p_namespace, v_now, v_chore.name <> 'wake', true, coalesce(v_chore.cursors, '{}'), null, null, false, false,
		{{ template "sweep pause" }})::pgqueue._sweep;
begin
	if v_chore.name is null then
		return null;
	elsif v_chore.due_at > v_now + {{ template "longest job interval" }} then -- the clock was set back, and the cursors have times too
		s.cursors := '{}';
	end if;
	if p_due_by < 'infinity' and not s.substitute and pgqueue._cleanup_deferred(p_namespace) then
		v_search := pgqueue._lock_job(p_namespace, 'search', v_now, null, {{ $maxSearchPause }});
		s.searching := v_search.name is not null;
	end if;

	s := pgqueue._sweep_expiry(s, p_time_limit);
	s := pgqueue._sweep_followers(s, p_time_limit);
	s := pgqueue._sweep_groups(s, p_time_limit);
	s := pgqueue._sweep_steps(s, p_time_limit);
	s := pgqueue._sweep_sequences(s); -- after the jobs above, which can end a task that has a successor
	s := pgqueue._sweep_pauses(s);
	s := pgqueue._sweep_oversized(s);
	s := pgqueue._sweep_resource_keys(s); -- after pauses, so that a key's free slots do not go to paused tasks

	if v_search.name is not null then
		v_search.due_at := v_now + least(100 * (pgqueue._now() - v_now), {{ $maxSearchPause }});
		v_search.position := s.found::text;
		update pgqueue.chore c set due_at = v_search.due_at, position = v_search.position
		where c.namespace = p_namespace and c.name = 'search';
	end if;
	if s.unfinished then
		s.next_due := least(s.next_due, interval '0');
	end if;
	v_chore.due_at := v_now + s.next_due;
	v_chore.cursors := s.cursors;
	update pgqueue.chore c set cursors = v_chore.cursors, due_at = v_chore.due_at where c.namespace = p_namespace and c.name = v_chore.name;
	return s;
end
$$;
