-- The first due task of each lane but the timer lane; null if more than 2000 lanes have one. If the rotation has cached heads, it only advances those.
create or replace function pgqueue._lane_heads(p_namespace text, p_rotation pgqueue.rotation, p_task_names text[], p_now timestamptz)
returns pgqueue._lane_head[]
language plpgsql
stable
as $$
declare
	r alias for p_rotation;
	v_heads pgqueue._lane_head[] := r.heads;
	v_advanced pgqueue._lane_head[];
begin
	if v_heads is null then
		with recursive head (lane, run_after, id) as (
			select text 'u' collate "C", timestamptz '-infinity', uuid '00000000-0000-0000-0000-000000000000'
			union all
			select n.*
			from head h
			cross join lateral (
				select t.lane, t.run_after, t.id
				from pgqueue.task_live t
				where t.namespace = p_namespace and t.queue = r.queue and t.claimable and t.priority = r.priority
					and t.lane > case when h.lane = 'u' then '' else h.lane end and t.lane < 't' and (p_task_names is null or t.name = any (p_task_names))
				order by t.lane, t.run_after, t.id
				limit 1
			) n
		)
		select array_agg(row(h.lane, h.run_after, h.id)::pgqueue._lane_head) into v_heads from (select * from head limit 2001) h;
		if cardinality(v_heads) > 2000 then
			return null;
		end if;
	end if;
	select coalesce(array_agg(row(h.lane, n.run_after, n.id)::pgqueue._lane_head), '{}') into v_advanced
	from unnest(v_heads) h
	cross join lateral (
		select t.run_after, t.id
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.queue = r.queue and t.claimable and t.priority = r.priority and t.lane = h.lane and t.run_after <= p_now
			and (t.run_after, t.id) >= (h.run_after, h.id) and (p_task_names is null or t.name = any (p_task_names))
		order by t.run_after, t.id
		limit 1
	) n;
	return v_advanced;
end
$$;
