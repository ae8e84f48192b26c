create or replace function pgqueue.prune_step(
	namespace text default null)
returns pgqueue.pruned
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set enable_hashjoin = off
set enable_mergejoin = off
as $$
declare
	v_namespace text := pgqueue._authorized('prune_step', prune_step.namespace);
	v_now timestamptz := pgqueue._now();
	v_chore pgqueue.chore := pgqueue._take_chore(v_namespace, 'prune', v_now);
	v_after uuid := coalesce(v_chore.position, '00000000-0000-0000-0000-000000000000')::uuid;
	v_before uuid;
	v_last uuid;
	v_pruned pgqueue.pruned := (0::bigint, 0::bigint, 0::bigint, null::uuid);
begin
	if v_chore.name is null then
		return v_pruned;
	end if;
	-- However many tasks are kept, a step looks at 10,000. The next one goes on there, or at the oldest task when there are no more.
	v_before := pgqueue._expired_before(v_namespace, v_now, null, null);
	select t.id into v_last
	from pgqueue.task t
	where t.namespace = v_namespace and t.id > v_after and t.id < v_before
	order by t.id
	offset 9999
	limit 1;
	v_pruned := pgqueue._prune(v_namespace, v_now, null, null, v_after, coalesce(v_last, v_before), 10000);
	v_pruned.locks := pgqueue.release_stale(1000, v_namespace);
	update pgqueue.chore c
	set position = v_last::text, due_at = v_now + case when v_pruned.tasks < 1000 then interval '5 seconds' else interval '0' end
	where c.namespace = v_namespace and c.name = v_chore.name;
	return v_pruned;
end
$$;
comment on function pgqueue.prune_step is
'Runs the next step of incremental pruning. Go workers call it every few seconds. Call it again immediately if it deleted tasks. A call that comes too early, or while another runs in the namespace, returns zeros immediately, so the cost does not grow with the number of workers. namespace: default ''default''.';
