-- Passes tasks to _reap_tasks in slices, and stops after p_time_limit. Returns the new statuses of those that it has reclaimed. Ending a
-- task can be costly, because a subscriber of _on_failed may copy its data.
--
-- All suspects and all tasks of batch handlers are in one slice, because _reap_tasks counts them. It is the last one, so that no later
-- call overwrites the list of suspects that it stores in the lease.
create or replace function pgqueue._reap_slices(p_lease pgqueue.lease, p_task_ids uuid[], p_now timestamptz, p_time_limit interval)
returns pgqueue.task_status[]
language plpgsql
volatile
as $$
declare
	v_slice constant integer := 32;
	v_began constant timestamptz := pgqueue._now();
	v_lease pgqueue.lease := p_lease;
	v_ids uuid[];
	v_last_size integer;
	v_size integer;
	v_statuses pgqueue.task_status[];
begin
	if p_time_limit is null or cardinality(p_task_ids) <= v_slice then
		return pgqueue._reap_tasks(p_lease, p_task_ids, p_now);
	end if;
	select array_agg(i.id order by t.is_counted, i.id), greatest(count(*) filter (where t.is_counted), v_slice)::integer
	into v_ids, v_last_size
	from unnest(p_task_ids) i (id)
	cross join lateral (
		select (o.crash_limit is not null or o.name = any (p_lease.batch_names)) is true as is_counted
		from pgqueue.task_live o
		where o.namespace = p_lease.namespace and o.id = i.id
		limit 1
	) t;
	v_lease.suspects := null; -- makes _reap_tasks leave the stored list alone
	while cardinality(v_ids) > v_last_size loop
		v_size := least(v_slice, cardinality(v_ids) - v_last_size);
		v_statuses := v_statuses || pgqueue._reap_tasks(v_lease, v_ids[:v_size], p_now);
		v_ids := v_ids[v_size + 1:];
		if pgqueue._now() - v_began >= p_time_limit then
			return v_statuses;
		end if;
	end loop;
	return v_statuses || pgqueue._reap_tasks(p_lease, v_ids, p_now);
end
$$;
