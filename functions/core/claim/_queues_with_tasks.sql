-- Returns those of p_queues that have claimable tasks, whether due or not, and '*' if it is among them. They keep their order. The function
-- skips from one queue of task_claim_idx to the next that is listed, so neither empty nor unlisted queues cost a lookup each.
-- p_ranges: see _claim_queue.
create or replace function pgqueue._queues_with_tasks(p_namespace text, p_queues text[], p_ranges pgqueue._claim_range[])
returns text[]
language plpgsql
stable
as $$
declare
	v_sorted text[] collate "C";
	v_from text := '';
	v_queue text collate "C";
	v_found text[];
begin
	if p_ranges is not null then
		v_found := array(select r.queue::text from unnest(p_ranges) r);
	end if;
	while p_ranges is null and v_from is not null loop
		select t.queue into v_queue from pgqueue.task_live t where t.namespace = p_namespace and t.claimable and t.queue >= v_from
		order by 1 limit 1;
		exit when not found;
		if v_sorted is null then
			v_sorted := array(select q from unnest(p_queues) q where q is not null order by q collate "C");
		end if;
		v_found := v_found || v_queue;
		v_from := v_sorted[width_bucket(v_queue, v_sorted) + 1];
	end loop;
	if v_found is null then
		return case when '*' = any (p_queues) then array['*'] else '{}' end;
	end if;
	return array(
		select q.name from unnest(p_queues) with ordinality q (name, ordinal)
		where q.name in (select unnest(v_found || text '*'))
		order by q.ordinal);
end
$$;
