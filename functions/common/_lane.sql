{{- define "timer lane" }}'t'{{ end -}}
{{- define "unkeyed lane" }}'u'{{ end -}}
{{- /* Not a lane, but an upper bound of all lanes that start with k. */ -}}
{{- define "end of key lanes" }}'l'{{ end -}}
-- Computes task.lane, which divides each priority of task_claim_idx into ranges (see "Claims" in README.md). In sort order:
--
--   k<key>  the due tasks of one fairness key
--   t       the timer lane: tasks with a fairness key that may not be due yet
--   u       tasks without a fairness key
--
-- p_due: the task is known to be due. Passing false is always correct, but a claim must then move the task from the timer lane to its key's
-- lane (_promote_timers).
create or replace function pgqueue._lane(p_fairness_key text, p_due boolean)
returns text
language sql
immutable
parallel safe
as $$
select case when p_fairness_key is null then {{ template "unkeyed lane" }} when p_due then 'k' || p_fairness_key
	else {{ template "timer lane" }} end
$$;
