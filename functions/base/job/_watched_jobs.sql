-- Returns the overdue jobs for a poll, as _overdue_jobs does. If the runner of the job watch is in time and has seen none, one lookup
-- is enough.
create or replace function pgqueue._watched_jobs(p_namespace text, p_runner uuid, p_now timestamptz)
returns text[]
language plpgsql
stable
as $$
declare
	-- Longer than in run_job, so that the watcher takes a job first, and a brief stall of the server does not send every worker after it.
	v_grace constant interval := interval '1.5 seconds';
	v_seen text;
begin
	select case when {{ template "runner is in time" "v_grace" }} then c.position end into v_seen
	from pgqueue.chore c
	where c.namespace = p_namespace and c.name between 'runner of watch' and 'runner of watch'
	order by c.name desc
	limit 1;
	return coalesce(v_seen::text[], (pgqueue._overdue_jobs(p_namespace, p_runner, p_now, v_grace)).jobs);
end
$$;
