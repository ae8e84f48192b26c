{{- /* The columns of task_live that a _candidate needs, and the _candidate for the task t. Its argument is the field "picked". */ -}}
{{- define "candidate columns" -}}
t.id, t.ctid as row_id, t.queue, t.priority, t.lane, t.run_after, t.resource_keys, t.policy, t.waits_for, t.claimable,
				t.requeued_at, t.expires_at, t.name
{{- end -}}
{{- define "candidate" -}}
row(t.id, t.row_id, t.queue, t.priority, t.lane, t.run_after, t.resource_keys, t.policy -> 'resource_costs',
			pgqueue._waited_key(t.waits_for), t.claimable, t.requeued_at, t.expires_at, /* picked */ {{ . }})::pgqueue._candidate
{{- end -}}
-- Completes the result of _start_tasks, which has started only those of p_ctids that have no resource key. The others are added in their
-- places, with the fields that _on_claimed needs, and listed in the fields "deferred" and "candidates".
-- Their rows are not written.
create or replace function pgqueue._pick_limited(p_namespace text, p_ctids tid[], p_started pgqueue._claimed)
returns pgqueue._claimed
language plpgsql
volatile
as $$
declare
	v_picked pgqueue._claimed := p_started;
	v_tasks pgqueue.claimed_task[];
	v_suspects boolean;
	v_next integer := 1;
begin
	select array_agg(case when t.id is not null then row(t.id, t.name, t.queue, t.payload, t.metadata, t.resource_keys, t.priority,
			/* attempt */ null, /* max_attempts */ null, /* lease_number */ null, /* timeout */ null, t.run_after,
			/* scheduled_at */ null, /* created_at */ null, /* claimed_at */ null, /* fence */ null)::pgqueue.claimed_task end),
		array_agg({{ template "candidate" "true" }}) filter (where t.id is not null),
		array_agg(t.row_id) filter (where t.id is not null), bool_or(t.crash_limit is not null)
	into v_tasks, v_picked.candidates, v_picked.deferred, v_suspects
	from unnest(p_ctids) p (row_id)
	left join lateral (
		select {{ template "candidate columns" }}, t.payload, t.metadata, t.crash_limit, pgqueue._mark_claim(t.xmax)
		from pgqueue.task_live t where t.namespace = p_namespace and t.ctid = p.row_id offset 0
	) t on true;
	if p_started.tasks is not null then
		for i in 1 .. cardinality(v_tasks) loop
			continue when (v_tasks[i]).id is not null;
			v_tasks[i] := p_started.tasks[v_next];
			v_next := v_next + 1;
		end loop;
	end if;
	v_picked.tasks := v_tasks;
	v_picked.suspects := p_started.suspects or v_suspects;
	return v_picked;
end
$$;
