{{- /* Keys that are full in turn swap sooner than this, and their tasks should stay where they are. */ -}}
{{- $grace := "interval '2 seconds'" -}}
{{- /* Tasks per step. This bounds the cost of moving them back. */ -}}
{{- $pace := 100 -}}
-- Returns the rows of some tasks that the wait lists of p_capacities keep skipping although their key has free capacity, or null. The sweep
-- wakes them, so that claims move them to the wait list of the key that really blocks them, where users expect to see them.
create or replace function pgqueue._skipped_tasks(p_namespace text, p_capacities pgqueue._key_capacity[], p_now timestamptz)
returns tid[]
language plpgsql
stable
as $$
declare
	v_since constant timestamptz := p_now - {{ $grace }};
	v_rows tid[];
begin
	select array_agg(n.row_id) filter (where n.skipped) into v_rows
	from (
		select f.row_id, not f.claimable and l.other_key = any (f.resource_keys) as skipped
		from unnest(p_capacities) r
		cross join lateral unnest(r.wait_lists) l
		cross join lateral (select o.requeued_at from pgqueue.task_live o where o.namespace = p_namespace and o.id = l.proxy limit 1) s
		cross join lateral (
			select t.ctid as row_id, t.claimable, t.resource_keys from pgqueue.task_live t
			where s.requeued_at <= v_since and {{ template "in wait list" "r.key" }}
				and (t.run_after, t.id) >= (l.due, l.id)
			order by t.run_after, t.id limit {{ $pace }}
		) f
		where r.free > 0 and l.proxy is not null
		limit {{ $pace }}
	) n;
	return v_rows;
end
$$;
