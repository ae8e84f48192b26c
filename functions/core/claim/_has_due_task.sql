{{- /* Whether a claim may take the task t, if it is due and no other claim has taken it. */ -}}
{{- define "suits the claim" -}}
(t.name = any (p_task_names) and t.crash_limit > p_suspect_floor) is not false and pgqueue._is_capable(p_task_names, t.policy)
					and not pgqueue._past_expiry(t.expires_at, p_now)
{{- end -}}
{{- /* Whether a claim may take the task t, if it is due. */ -}}
{{- define "may be claimed" }}{{ template "suits the claim" }} and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid){{ end -}}
{{- $due := `select from pgqueue.task_live t
				where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = p_priority
					and t.run_after <= p_now` -}}
-- Returns whether a claim could take a task of one priority, without locking any. See _claim_queue for the arguments.
create or replace function pgqueue._has_due_task(
	p_namespace text, p_queue text, p_priority integer, p_task_names text[], p_suspect_floor integer, p_now timestamptz)
returns boolean
language plpgsql
stable
as $$
begin
	-- Each kind of lane (see _lane) has its own scan, so that those in due-time order stop at the first task that is not due.
	perform from (
		({{ $due }}
				and t.lane < {{ template "end of key lanes" }} and {{ template "may be claimed" }}
			order by t.lane, t.run_after limit 1)
		union all
		({{ $due }}
				and t.lane = {{ template "timer lane" }} and {{ template "may be claimed" }}
			order by t.run_after limit 1)
		union all
		({{ $due }}
				and t.lane = {{ template "unkeyed lane" }} and {{ template "may be claimed" }}
			order by t.run_after limit 1)
	) d
	limit 1;
	return found;
end
$$;
