{{- /* The condition for the tasks t in the wait list l of the key that is the argument. */ -}}
{{- define "in wait list" -}}
t.namespace = p_namespace and t.waits_for = pgqueue._key_wait({{ . }}) and t.queue = l.queue and t.priority = l.priority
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
{{- define "collect heads" -}}
select array_agg({{ template "candidate" "false" }} order by t.queue, t.priority desc, t.run_after, t.id) into v_heads
		from rows from (unnest(v_keys), unnest(v_limits), unnest(v_lists)) l (key, wanted)
{{- end -}}
{{- define "takes precedence" -}}
(l.key = any (v_unused)) is not true and ((l.key = any (p_wait_keys)) is not true
			or (t.name = any (p_task_names)) is not false and pgqueue._is_capable(p_task_names, t.policy))
{{- end -}}
{{- define "precedes the last task" -}}
(t.run_after, t.id) < (case when l.priority = v_priority then v_due else 'infinity' end, v_id)
{{- end -}}
{{- define "scan wait list" -}}
from pgqueue.task_live t
			where {{ template "in wait list" "l.key" }}
				and (t.run_after, t.id) >= (l.due, l.id)
				and {{ template "precedes the last task" }}
				and case when t.id = any (p_picked) or t.status <> 'READY' then false
					when not t.claimable then not pgqueue._just_expired(t.expires_at, p_now)
					when pgqueue._past_expiry(t.expires_at, p_now) then false
					when p_picked is null then t.requeued_at > v_recent or t.xmax in ('0', t.xmin)
						or not pgqueue._is_latest_version(t.xmax, t.tableoid, t.ctid)
					else t.requeued_at > v_recent and t.crash_limit is null and (t.name = any (p_task_names)) is not false
						and pgqueue._is_capable(p_task_names, t.policy) end
			order by t.run_after, t.id
{{- end -}}
-- Returns the first tasks in each wait list of p_capacities, by queue and then in claim order: one for each free slot, but at most p_limit.
--
-- It leaves out tasks that will not use a slot: those that a wait list's proxy stands for, those that have expired, and those that have
-- been woken for a second and that a transaction other than an open claim has locked.
--
-- A claim asks only for the tasks that take precedence over its own. p_last is the last of those in claim order, p_picked has their IDs,
-- p_wait_keys the keys for which they were woken, and p_task_names is its filter. Other callers pass nulls. For a claim:
--   - No task counts while its key is below its limit (see _track_limits).
--   - Nor does one if the key's first task was woken over a second ago, and so was the first that the claim can take, if there is one.
--     Otherwise new tasks would starve those that wait behind the task of a busy worker.
--   - A woken task counts only if a claim like it is about to take the task.
--   - A blocked task that the claim cannot take does not count against a task that was woken past it (see _tasks_for_each_worker).
create or replace function pgqueue._wait_list_heads(
	p_namespace text, p_capacities pgqueue._key_capacity[], p_limit integer, p_now timestamptz, p_last pgqueue._candidate, p_picked uuid[],
	p_task_names text[], p_wait_keys text[])
returns pgqueue._candidate[]
language plpgsql
stable
as $$
declare
	v_priority constant integer := p_last.priority;
	v_due constant timestamptz := p_last.run_after;
	v_id constant uuid := coalesce(p_last.id, '00000000-0000-0000-0000-000000000000');
	v_recent constant timestamptz := p_now - {{ template "wake grace" }};
	v_capacity pgqueue._key_capacity;
	v_list pgqueue._wait_list;
	v_lists pgqueue._wait_list[];
	v_keys text[];
	v_limits integer[];
	v_proxies boolean;
	v_unused text[];
	v_heads pgqueue._candidate[];
begin
	foreach v_capacity in array p_capacities loop
		continue when v_capacity.free <= 0 or p_picked is not null and {{ template "is below its limit" "v_capacity" }};
		foreach v_list in array v_capacity.wait_lists loop
			continue when v_list.queue <> p_last.queue or v_list.priority < v_priority;
			if v_list.proxy is not null then -- the other key may have free capacity, although the proxy is still blocked
				select case when count(*) = 0 then v_list.proxy end into v_list.proxy
				from unnest(p_capacities) r where r.key = v_list.other_key and r.free > 0 and r.first_id is null;
			end if;
			if v_list.proxy is not null then
				v_proxies := true;
				v_list.due := v_list.other_due;
				v_list.id := v_list.other_id;
			end if;
			v_lists := array_append(v_lists, v_list);
			v_keys := array_append(v_keys, v_capacity.key);
			v_limits := array_append(v_limits, least(v_capacity.free, p_limit));
		end loop;
	end loop;
	if p_picked is not null and v_lists is not null then
		select array_agg(l.key) into v_unused
		from rows from (unnest(v_keys), unnest(v_lists)) l (key)
		cross join lateral (
			select t.claimable, t.requeued_at from pgqueue.task_live t
			where {{ template "in wait list" "l.key" }}
				and (t.run_after, t.id) >= (l.due, l.id) and t.id <> all (p_picked)
			order by t.run_after, t.id limit 1
		) t
		where t.claimable and t.requeued_at <= v_recent;
		if v_unused is not null then
			select array_agg(u.key) into v_unused
			from (
				select l.key
				from rows from (unnest(v_keys), unnest(v_lists)) l (key)
				left join lateral (
					select s.claimable and s.requeued_at <= v_recent as unclaimed
					from (
						select {{ template "candidate columns" }}
						from pgqueue.task_live t
						where {{ template "in wait list" "l.key" }} and (t.run_after, t.id) >= (l.due, l.id)
							and {{ template "precedes the last task" }}
						order by t.run_after, t.id limit {{ template "max skipped" }}
					) s
					where s.id <> all (p_picked) and (s.name = any (p_task_names)) is not false
						and pgqueue._is_capable(p_task_names, s.policy) and not pgqueue._past_expiry(s.expires_at, p_now)
						and (l.proxy is null or s.claimable or l.other_key <> all (s.resource_keys))
					order by s.run_after, s.id limit 1
				) own on true
				where l.key = any (v_unused)
				group by l.key having bool_or(own.unclaimed) is not false
			) u;
		end if;
	end if;
	if v_proxies then
		{{ template "collect heads" }}
		cross join lateral (
			select s.*
			from (
				select {{ template "candidate columns" }},
					row_number() over (order by t.run_after, t.id rows unbounded preceding) as number
				{{ template "scan wait list" }}
				limit case when l.proxy is null then l.wanted else {{ template "max skipped" }} end
			) s
			where l.proxy is null or not {{ template "has proxy" "l.key" }} or s.number = {{ template "max skipped" }}
			limit l.wanted
		) t
		where {{ template "takes precedence" }};
	elsif v_lists is not null then
		{{ template "collect heads" }}
		cross join lateral (
			select {{ template "candidate columns" }}
			{{ template "scan wait list" }}
			limit l.wanted
		) t
		where {{ template "takes precedence" }};
	end if;
	return v_heads;
end
$$;
