{{- $claimable := `select t.id from pgqueue.task_live t
			where t.namespace = p_namespace and t.claimable and t.queue = l.queue and t.priority = l.priority` -}}
-- Returns the IDs of up to p_max tasks in the state DUE, newest first. It reads only their entries in task_claim_idx, so tasks that are
-- scheduled, blocked or in another queue cost nothing. That index is not in ID order, so if "capped" is true, any of them may be missing.
-- p_queue: only this queue; null for all.
create or replace function pgqueue._due_tasks(
	p_namespace text, p_queue text, p_now timestamptz, p_max integer, out ids uuid[], out capped boolean)
returns record
language plpgsql
stable
as $$
declare
	v_queues text[];
	v_priorities integer[];
begin
	select l.queues, l.priorities into v_queues, v_priorities
	from pgqueue._claimable_lanes(p_namespace, p_queue, array[{{ template "timer lane" }}], p_max) l;
	select coalesce(array_agg(f.id order by f.id desc), '{}') into ids
	from (
		select d.id
		from unnest(v_queues, v_priorities) l (queue, priority)
		cross join lateral (
			({{ $claimable }}
				and t.lane < {{ template "end of key lanes" }} and t.run_after <= p_now
			order by t.lane, t.run_after, t.id limit p_max)
			union all
			({{ $claimable }}
				and t.lane = {{ template "timer lane" }} and t.run_after <= p_now
			order by t.run_after, t.id limit p_max)
			union all
			({{ $claimable }}
				and t.lane = {{ template "unkeyed lane" }} and t.run_after <= p_now
			order by t.run_after, t.id limit p_max)
		) d
		limit p_max
	) f;
	capped := greatest(cardinality(ids), cardinality(v_queues)) = p_max;
end
$$;
