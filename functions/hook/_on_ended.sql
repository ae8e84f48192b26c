-- Releases the active keys, resource keys and sequence positions of tasks that have ended or stopped running, updates their groups, and
-- unblocks the tasks that waited for them. Returns the queues that the caller must notify. Every function that ends tasks must call this
-- one, with the results of _to_release as p_tasks. The function is STRICT, so PostgreSQL skips the call if there is nothing to release.
--
-- The caller has already locked the tasks, and keys must be locked before tasks (see "Lock order" in functions/README.md). Waiting for a
-- lock here could therefore deadlock, so nothing may wait, except for a short, bounded wait in _advance_groups.
create or replace function pgqueue._on_ended(p_namespace text, p_tasks pgqueue._ended_task[])
returns setof text
language plpgsql
volatile
strict
as $$
declare
	v_active_keys bigint;
	v_subscribed boolean; -- whether a task has resource keys, a sequence key or a group
	v_members uuid[];
	v_resource_keys text[];
	v_sequenced boolean;
begin
	select count(e.lock_key), bool_or(e.resource_keys is not null or e.sequence_status is not null or e.grouped)
	into v_active_keys, v_subscribed
	from unnest(p_tasks) e;
	if v_active_keys > 0 then
		if pgqueue._free_keys(p_namespace, p_tasks) < v_active_keys then
			return query select unnest(pgqueue._hand_over_keys(p_namespace, p_tasks));
		end if;
	end if;
	if v_subscribed then
		select array_agg(k.key) filter (where k.key is not null), count(e.sequence_status) > 0,
			array_agg(e.task_id) filter (where e.grouped and coalesce(k.number, 1) = 1)
		into v_resource_keys, v_sequenced, v_members
		from unnest(p_tasks) e
		left join lateral unnest(e.resource_keys) with ordinality k (key, number) on true;
		if v_resource_keys is not null then
			return query select unnest(pgqueue._wake(p_namespace, v_resource_keys, p_tasks, pgqueue._now()));
		end if;
		if v_sequenced then
			return query select unnest(pgqueue._leave_sequences(p_namespace, p_tasks));
		end if;
		if v_members is not null then
			return query select unnest(a.woken)
				from pgqueue._advance_groups(p_namespace, v_members, null, 'OUTCOME', 200 + 2 * cardinality(v_members)) a;
		end if;
	end if;
end
$$;
