-- Returns the jobs that p_runner should run, as _overdue_jobs does. While a worker runs the job watch on time, it returns what that worker
-- saw last, which takes one lookup instead of one for each job.
create or replace function pgqueue._watched_jobs(p_namespace text, p_runner uuid, p_now timestamptz)
returns text[]
language plpgsql
stable
as $$
declare
	v_seen text;
begin
	select case when {{ template "runner is in time" }} then c.position end into v_seen
	from pgqueue.chore c
	where c.namespace = p_namespace and c.name between 'runner of watch' and 'runner of watch'
	order by c.name desc
	limit 1;
	return coalesce(v_seen::text[], (pgqueue._overdue_jobs(p_namespace, p_runner, p_now)).jobs);
end
$$;
