-- Allows up to p_max archived group members to be pruned, by clearing their kept_for. That column holds the ID of the task that waits for
-- the member's group (see _delete_archived). The function clears it only if the waiting task is no longer pending.
-- The recursive query is a loose index scan, which reads one index entry per distinct kept_for.
create or replace function pgqueue._release_kept(p_namespace text, p_max bigint)
returns void
language plpgsql
as $$
declare
	v_skipped bigint;
	v_ctids tid[];
	v_batch record;
begin
	perform from pgqueue.task_history t where t.namespace = p_namespace and t.kept_for is not null order by t.kept_for limit 1;
	if not found then
		return;
	end if;
	v_skipped := pgqueue._failure_offset(p_namespace, 'release kept');
	with recursive holder (id) as (
		select '00000000-0000-0000-0000-000000000000'::uuid
		union all
		select (select t.kept_for from pgqueue.task_history t
			where t.namespace = p_namespace and t.kept_for > h.id order by t.kept_for limit 1)
		from holder h
		where h.id is not null
	), finished as materialized (
		select h.id
		from holder h
		where (select true from pgqueue.task_live g
			where g.namespace = p_namespace and g.id = h.id and g.status in ('READY', 'RUNNING')) is null
	)
	select array(
		select k.row_id
		from finished f
		cross join lateral (
			select t.ctid as row_id from pgqueue.task_history t
			where t.namespace = p_namespace and t.kept_for between f.id and f.id
				-- Skip a task whose kept_for is its own ID: it is kept because it halts a sequence (see _delete_archived).
				and t.id <> f.id
			order by t.kept_for for no key update skip locked
		) k
		offset v_skipped
		limit p_max)
	into v_ctids;
	v_batch := pgqueue._run_batch(p_namespace, 'release kept', v_ctids::text[], null);
	perform pgqueue._save_failure_offset(p_namespace, 'release kept', v_skipped, cardinality(v_ctids) = p_max, cardinality(v_batch.failed));
end
$$;
