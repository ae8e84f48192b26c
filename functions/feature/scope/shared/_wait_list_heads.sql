{{- /* The condition for the tasks t in the wait list l of the key that is the argument. */ -}}
{{- define "in wait list" -}}
t.namespace = p_namespace and t.waits_for = pgqueue._key_wait({{ . }}) and t.queue = l.queue and t.priority = l.priority
{{- end -}}
{{- /* Reads those tasks in order, from the list's bound. */ -}}
{{- define "from wait list" -}}
from pgqueue.task_live t where {{ template "in wait list" . }} and (t.run_after, t.id) >= (l.due, l.id) order by t.run_after, t.id
{{- end -}}
{{- /* Whether the proxy of the wait list l, of the key that is the argument, stands for the task s. It does not for the proxy of a third
key's wait list, because the tasks in that list may lack other_key. */ -}}
{{- define "has proxy" -}}
(l.other_key = any (s.resource_keys) and case when cardinality(s.resource_keys) = 2 then true else (
				select true
				from unnest(array_remove(array_remove(s.resource_keys, l.other_key), {{ . }})) third (key)
				cross join lateral ({{ template "key state" "third.key" }}) k
				cross join lateral unnest(k.lines) origin
				where origin.proxy = s.id and origin.other_key = {{ . }}
				limit 1) is null end)
{{- end -}}
{{- /* The two queries for the first tasks t of the lists v_scan (see _lists_to_scan), without and with proxies. The argument is the
condition for a task to count. */ -}}
{{- define "collect heads" -}}
select array_agg({{ template "candidate" "false" }} order by t.queue, t.priority desc, t.run_after, t.id) into v_heads
		from rows from (unnest(v_scan.keys), unnest(v_scan.limits), unnest(v_scan.lists)) l (key, wanted)
{{- end -}}
{{- define "scan wait list" -}}
from pgqueue.task_live t
			where {{ template "in wait list" "l.key" }} and (t.run_after, t.id) >= (l.due, l.id) and {{ . }}
			order by t.run_after, t.id
{{- end -}}
{{- define "heads" -}}
{{ template "collect heads" }}
		cross join lateral (select {{ template "candidate columns" }} {{ template "scan wait list" . }} limit l.wanted) t
{{- end -}}
{{- define "heads past proxies" -}}
{{ template "collect heads" }}
		cross join lateral (
			select s.*
			from (
				select {{ template "candidate columns" }},
					row_number() over (order by t.run_after, t.id rows unbounded preceding) as number
				{{ template "scan wait list" . }}
				limit case when l.proxy is null then l.wanted else {{ template "max skipped" }} end
			) s
			where l.proxy is null or not {{ template "has proxy" "l.key" }} or s.number = {{ template "max skipped" }}
			limit l.wanted
		) t
{{- end -}}
{{- $usesSlot := `case when t.status <> 'READY' then false
				when not t.claimable then not pgqueue._just_expired(t.expires_at, p_now)
				when pgqueue._past_expiry(t.expires_at, p_now) then false
				else t.requeued_at > v_recent or t.xmax in ('0', t.xmin)
					or not pgqueue._is_latest_version(t.xmax, t.tableoid, t.ctid) end` -}}
-- Returns the first tasks in each wait list of p_capacities, by queue and then in claim order: one for each free slot, but at most p_limit.
--
-- It leaves out tasks that will not use a slot: those that a wait list's proxy stands for, those that have expired, and those that have
-- been woken for a second and that a transaction other than an open claim has locked.
create or replace function pgqueue._wait_list_heads(
	p_namespace text, p_capacities pgqueue._key_capacity[], p_limit integer, p_now timestamptz)
returns pgqueue._candidate[]
language plpgsql
stable
as $$
declare
	v_recent constant timestamptz := p_now - {{ template "wake grace" }};
	v_scan constant record := pgqueue._lists_to_scan(p_capacities, p_limit);
	v_heads pgqueue._candidate[];
begin
	if v_scan.proxies then
		{{ template "heads past proxies" $usesSlot }};
	elsif v_scan.lists is not null then
		{{ template "heads" $usesSlot }};
	end if;
	return v_heads;
end
$$;
