{{- /* The condition for the tasks t in the line l of the key that is the argument. */ -}}
{{- define "in line" -}}
t.namespace = p_namespace and t.waits_for = pgqueue._key_wait({{ . }}) and t.queue = l.queue and t.priority = l.priority
{{- end -}}
{{- /* Whether the scout of the line l, of the key that is the argument, stands for the task s. It does not for the scout of a third key's
line, because the tasks in that line may lack other_key. */ -}}
{{- define "scouted" -}}
(l.other_key = any (s.resource_keys) and case when cardinality(s.resource_keys) = 2 then true else (
				select true
				from unnest(array_remove(array_remove(s.resource_keys, l.other_key), {{ . }})) third (key)
				cross join lateral ({{ template "key state" "third.key" }}) k
				cross join lateral unnest(k.lines) origin
				where origin.scout = s.id and origin.other_key = {{ . }}
				limit 1) is null end)
{{- end -}}
{{- define "collect heads" -}}
select array_agg({{ template "contender" "false" }} order by t.queue, t.priority desc, t.run_after, t.id) into v_heads
		from rows from (unnest(v_keys), unnest(v_limits), unnest(v_lines)) l (key, wanted)
{{- end -}}
{{- define "scan line" -}}
from pgqueue.task_live t
			where {{ template "in line" "l.key" }}
				and (t.run_after, t.id) >= (l.due, l.id)
				and (t.run_after, t.id) < (case when l.priority = v_priority then v_due else 'infinity' end, v_id)
				and case when t.id = any (p_picked) or t.status <> 'READY' then false
					when not t.claimable then not pgqueue._just_expired(t.expires_at, p_now)
					when pgqueue._past_expiry(t.expires_at, p_now) then false
					when p_picked is null then t.requeued_at > v_recent or t.xmax in ('0', t.xmin)
						or not pgqueue._is_latest_version(t.xmax, t.tableoid, t.ctid)
					else t.requeued_at > v_recent and t.crash_limit is null and (t.name = any (p_task_names)) is not false
						and pgqueue._is_capable(p_task_names, t.policy) end
			order by t.run_after, t.id
{{- end -}}
-- Returns the first tasks in each line of p_rooms, by queue and then in claim order: one for each free slot, but at most p_limit.
--
-- It leaves out tasks that will not use a slot: those that a line's scout stands for, those that have expired, and those that have been
-- awake for a second and that a transaction other than an open claim has locked.
--
-- A claim asks only for the tasks that can precede its own. p_last is the last of those in claim order, p_picked has their IDs, and
-- p_task_names is its filter. An awake task then counts only if a claim like it is about to take the task. Other callers pass nulls.
create or replace function pgqueue._line_heads(
	p_namespace text, p_rooms pgqueue._room[], p_limit integer, p_now timestamptz, p_last pgqueue._contender, p_picked uuid[],
	p_task_names text[])
returns pgqueue._contender[]
language plpgsql
stable
as $$
declare
	v_priority constant integer := p_last.priority;
	v_due constant timestamptz := p_last.run_after;
	v_id constant uuid := coalesce(p_last.id, '00000000-0000-0000-0000-000000000000');
	v_recent constant timestamptz := p_now - interval '1 second';
	v_room pgqueue._room;
	v_line pgqueue._line;
	v_lines pgqueue._line[];
	v_keys text[];
	v_limits integer[];
	v_scouts boolean;
	v_heads pgqueue._contender[];
begin
	foreach v_room in array p_rooms loop
		continue when v_room.free <= 0;
		foreach v_line in array v_room.lines loop
			continue when v_line.queue <> p_last.queue or v_line.priority < v_priority;
			if v_line.scout is not null then -- the other key may have got room, although the scout is not awake
				select case when count(*) = 0 then v_line.scout end into v_line.scout
				from unnest(p_rooms) r where r.key = v_line.other_key and r.free > 0 and r.first_id is null;
			end if;
			if v_line.scout is not null then
				v_scouts := true;
				v_line.due := v_line.other_due;
				v_line.id := v_line.other_id;
			end if;
			v_lines := array_append(v_lines, v_line);
			v_keys := array_append(v_keys, v_room.key);
			v_limits := array_append(v_limits, least(v_room.free, p_limit));
		end loop;
	end loop;
	if v_scouts then
		{{ template "collect heads" }}
		cross join lateral (
			select s.*
			from (
				select {{ template "contender columns" }},
					row_number() over (order by t.run_after, t.id rows unbounded preceding) as number
				{{ template "scan line" }}
				limit case when l.scout is null then l.wanted else {{ template "max skipped" }} end
			) s
			where l.scout is null or not {{ template "scouted" "l.key" }} or s.number = {{ template "max skipped" }}
			limit l.wanted
		) t;
	elsif v_lines is not null then
		{{ template "collect heads" }}
		cross join lateral (
			select {{ template "contender columns" }}
			{{ template "scan line" }}
			limit l.wanted
		) t;
	end if;
	return v_heads;
end
$$;
