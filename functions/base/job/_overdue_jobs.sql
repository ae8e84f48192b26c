{{- /* The condition for the runner's row c. The argument is how late the runner may be. */ -}}
{{- define "runner is in time" -}}
c.due_at - p_now between -{{ . }} and {{ template "longest job interval" }} + {{ . }}
{{- end -}}
-- Reads which worker runs each job of run_job (see "One runner per job" in README.md). p_grace: how late a runner may be.
--
-- jobs: those that p_runner should run because nobody does, and what the job reap has found for every worker to look at. own: those that
-- it runs already. deadline: when the first of the jobs that run every second will be overdue.
create or replace function pgqueue._overdue_jobs(
	p_namespace text, p_runner uuid, p_now timestamptz, p_grace interval, out jobs text[], out own text[], out deadline timestamptz)
returns record
language plpgsql
stable
as $$
declare
	v_findings text;
begin
	select coalesce(array_agg(j.name order by j.name) filter (where j.mine is not true and j.in_time is not true), '{}'),
		array_agg(j.name) filter (where j.mine), min(j.due_at) filter (where j.name in ('schedules', 'wake')),
		min(j.position) filter (where j.name = 'reap')
	into jobs, own, deadline, v_findings
	from (
		select n.name, c.due_at, c.position, c.runner = p_runner as mine, {{ template "runner is in time" "p_grace" }} as in_time
		from unnest({{ template "jobs" }}) n (name)
		left join lateral (
			select o.runner, o.position, o.due_at from pgqueue.chore o
			where o.namespace = p_namespace and o.name between 'runner of ' || n.name and 'runner of ' || n.name
			order by o.name desc limit 1
		) c on true
	) j;
	deadline := deadline + p_grace;
	if 'schedules' = any (own) then
		-- One worker runs both schedules and wake, so that one other worker can watch both.
		own := array_remove(own, 'watch');
		jobs := array_remove(array_remove(jobs, 'watch'), 'wake') || case when 'wake' <> all (own) then array['wake'] end;
	end if;
	if v_findings is not null then
		jobs := jobs || v_findings::text[];
	end if;
end
$$;
