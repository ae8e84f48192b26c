{{- /* The bound of a proxy moves this many times as far as one scan skips, so that it gets ahead of a backlog. */ -}}
{{- $reach := 5 -}}
-- Returns p_capacities with the bounds of each wait list moved up to its first task, and without the wait lists that are empty. The caller
-- has locked the keys, so only the tasks that resource_stall covers can be joining a wait list.
create or replace function pgqueue._advance_wait_lists(p_namespace text, p_capacities pgqueue._key_capacity[])
returns pgqueue._key_capacity[]
language plpgsql
stable
as $$
declare
	v_capacities pgqueue._key_capacity[] := p_capacities;
	v_index integer;
	v_lists pgqueue._wait_list[];
begin
	for v_index, v_lists in
		select r.ordinality::integer, array(
			select row(l.queue, l.priority, /* due */ f.run_after, f.id, l.other_key, l.proxy, coalesce(o.run_after, l.other_due),
				coalesce(o.id, l.other_id))::pgqueue._wait_list
			from unnest(r.wait_lists) l
			cross join lateral (
				select t.run_after, t.id {{ template "from wait list" "r.key" }} limit 1
			) f
			left join lateral (
				-- The first task that the proxy does not stand for, or else the last one that is read.
				select s.run_after, s.id
				from (
					select n.*, lead(n.id) over (order by n.run_after, n.id) as next_id
					from (
						select t.run_after, t.id, t.resource_keys from pgqueue.task_live t
						where l.proxy is not null and {{ template "in wait list" "r.key" }}
							and (t.run_after, t.id) >= (l.other_due, l.other_id)
						order by t.run_after, t.id limit {{ $reach }} * {{ template "max skipped" }}
					) n
				) s
				where s.next_id is null or not {{ template "has proxy" "r.key" }}
					-- This claim has not saved its own proxies yet.
					or s.id in (select n.proxy from unnest(p_capacities) o cross join lateral unnest(o.wait_lists) n)
				order by s.run_after, s.id limit 1
			) o on true)
		from unnest(p_capacities) with ordinality r
		where cardinality(r.wait_lists) > 0
	loop
		v_capacities[v_index].wait_lists := v_lists;
	end loop;
	return v_capacities;
end
$$;
