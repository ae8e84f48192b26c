{{- $precedes := `(t.run_after, t.id) < (case when l.priority = v_priority then v_due else 'infinity' end, v_id)` -}}
{{- $claimTakes := `(t.name = any (p_task_names)) is not false and pgqueue._is_capable(p_task_names, t.policy)` -}}
{{- $usesSlot := print $precedes ` and case when t.id = any (p_picked) or t.status <> 'READY' then false
				when not t.claimable then not pgqueue._just_expired(t.expires_at, p_now)
				else not pgqueue._past_expiry(t.expires_at, p_now) and t.requeued_at > v_recent and t.crash_limit is null
					and ` $claimTakes ` end` -}}
{{- $takesPrecedence := print `(l.key = any (v_unused)) is not true and ((l.key = any (v_woken_for)) is not true or ` $claimTakes `)` -}}
-- Like _wait_list_heads, but returns only the tasks that take precedence over p_tasks, which a claim with the filter p_task_names has
-- picked. p_picked has their IDs.
--   - No task counts while its key is below its limit (see _track_limits).
--   - Nor does one if the key's first task is unclaimed, and so is the first that the claim can take, if there is one. Otherwise new tasks
--     would starve those that wait behind the task of a busy worker.
--   - A woken task counts only if a claim like this one is about to take it.
--   - A blocked task that the claim cannot take does not count against a task that was woken past it.
create or replace function pgqueue._tasks_ahead(
	p_namespace text, p_capacities pgqueue._key_capacity[], p_tasks pgqueue._candidate[], p_picked uuid[], p_task_names text[],
	p_limit integer, p_now timestamptz)
returns pgqueue._candidate[]
language plpgsql
stable
as $$
declare
	v_recent constant timestamptz := p_now - {{ template "wake grace" }};
	v_priority integer; -- with v_due and v_id, the position of the claim's last task
	v_due timestamptz;
	v_id uuid;
	v_woken_for text[];
	v_scan record;
	v_unused text[];
	v_heads pgqueue._candidate[];
begin
	select t.priority, t.run_after, t.id, array_agg(t.wait_key) over () into v_priority, v_due, v_id, v_woken_for
	from unnest(p_tasks) t order by t.priority, t.run_after desc, t.id desc limit 1;
	v_scan := pgqueue._lists_to_scan(p_capacities, p_limit, (p_tasks[1]).queue, v_priority,
		p_now - {{ template "time below limit" }});
	if v_scan.lists is null then
		return null;
	end if;
	select array_agg(l.key) into v_unused
	from rows from (unnest(v_scan.keys), unnest(v_scan.lists)) l (key)
	cross join lateral (select t.claimable, t.requeued_at {{ template "scan wait list" "t.id <> all (p_picked)" }} limit 1) t
	where {{ template "is unclaimed" "t" }};
	if v_unused is not null then
		v_unused := array(
			select l.key
			from rows from (unnest(v_scan.keys), unnest(v_scan.lists)) l (key)
			left join lateral (
				select {{ template "is unclaimed" "t" }} as unclaimed
				from (
					select {{ template "candidate columns" }} {{ template "scan wait list" $precedes }} limit {{ template "max skipped" }}
				) t
				where t.id <> all (p_picked) and {{ $claimTakes }} and not pgqueue._past_expiry(t.expires_at, p_now)
					and (l.proxy is null or t.claimable or l.other_key <> all (t.resource_keys))
				order by t.run_after, t.id limit 1
			) own on true
			where l.key = any (v_unused)
			group by l.key having bool_or(own.unclaimed) is not false);
	end if;
	if v_scan.proxies then
		{{ template "heads past proxies" $usesSlot }} where {{ $takesPrecedence }};
	else
		{{ template "heads" $usesSlot }} where {{ $takesPrecedence }};
	end if;
	return v_heads;
end
$$;
