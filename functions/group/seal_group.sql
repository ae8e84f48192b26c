create or replace function pgqueue.seal_group(
	group_id uuid,
	needs_success boolean default null,
	namespace text default null)
returns void
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set cpu_index_tuple_cost = 100
set plan_cache_mode = force_generic_plan
set jit = off
as $$
declare
	v_namespace text := pgqueue._authorized('seal_group', seal_group.namespace);
	v_open constant text := pgqueue._group_wait(seal_group.group_id, 'open');
	v_waits text[];
begin
	-- "for update" waits for the enqueues that are joining the group.
	select pgqueue._waits(t.waits_for, t.also_waits_for) into v_waits
	from pgqueue.task t
	where t.namespace = v_namespace and t.id = seal_group.group_id and t.status = 'READY' and v_open = any (pgqueue._waits(t.waits_for, t.also_waits_for))
	for update;
	if not found then
		raise exception using errcode = 'PQ009', message = format('group %s can''t be sealed: it is sealed already, or there is none', seal_group.group_id);
	end if;
	perform pgqueue._set_waits(v_namespace, seal_group.group_id,
		array_replace(v_waits, v_open, pgqueue._group_wait(seal_group.group_id, case when seal_group.needs_success then 'success' else 'end' end)));
	perform pgqueue._mark_if_large(v_namespace, seal_group.group_id);
	if current_setting('transaction_isolation') in ('repeatable read', 'serializable') then
		-- Members that joined after the snapshot are invisible, so no later call in this transaction may release the group either.
		perform set_config('pgqueue.sealed_in_snapshot', 'on', true);
	end if;
	perform pgqueue._notify(v_namespace, q) from pgqueue._advance_groups(v_namespace, null, array[seal_group.group_id], 'SEAL', 200) a, unnest(a.woken) q;
end
$$;
comment on function pgqueue.seal_group is
'Marks a group as complete. Its task starts when all members have ended, which may be immediately. Above READ COMMITTED, maintenance releases the task after the commit (see wake_step). To let a task wait for an approval, open a group without members and seal it to approve.
needs_success: true: when a member ends in another way than SUCCESSFUL, the task is discarded and names that member; retry() of that member lets it wait again. false (default): the task runs in any case, and reads what became of them with group_results. namespace: default ''default''.
Errors: PQ009 the group is sealed already or unknown.';
