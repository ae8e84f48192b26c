{{- /* How late a runner may be before another worker takes its job. */ -}}
{{- define "runner's grace" }}interval '0.5 seconds'{{ end -}}
{{- /* No job's next run is recorded further ahead than this. A later due time means that the clock was set back. */ -}}
{{- define "longest job interval" }}interval '5 seconds'{{ end -}}
-- Reads which worker runs each job of run_job (see "One runner per job" in README.md).
--
-- jobs: those that p_runner should run because nobody does, and what the job reap has found for every worker to look at. own: those that
-- it runs already. deadline: when the first of the jobs that run every second will be overdue.
create or replace function pgqueue._overdue_jobs(
	p_namespace text, p_runner uuid, p_now timestamptz, out jobs text[], out own text[], out deadline timestamptz)
returns record
language plpgsql
stable
as $$
declare
	v_job record;
begin
	jobs := array[]::text[];
	for v_job in
		select j.name, c.runner = p_runner as mine, c.position as findings, c.due_at + {{ template "runner's grace" }} as deadline,
			c.due_at - p_now between -{{ template "runner's grace" }}
				and {{ template "longest job interval" }} + {{ template "runner's grace" }} as in_time
		from unnest('{schedules,wake,watch,reap,archive,prune}'::text[]) with ordinality j (name, ordinal)
		left join lateral (
			select o.runner, o.position, o.due_at from pgqueue.chore o
			where o.namespace = p_namespace and o.name between 'runner of ' || j.name and 'runner of ' || j.name
			order by o.name desc limit 1
		) c on true
		order by j.ordinal
	loop
		if v_job.name = 'watch' and own[1] = 'schedules' then
			continue; -- the watcher must be another worker than the one that it watches
		elsif v_job.mine then
			own := own || v_job.name;
		elsif v_job.in_time is not true or v_job.name = 'wake' and own[1] = 'schedules' then
			jobs := jobs || v_job.name;
		end if;
		if v_job.name in ('schedules', 'wake') then
			deadline := least(deadline, v_job.deadline);
		elsif v_job.findings is not null then
			jobs := jobs || v_job.findings::text[];
		end if;
	end loop;
end
$$;
