-- Allows up to p_max archived group members to be pruned, by clearing their kept_for. That column holds the ID of the task that waits for
-- the member's group (see _delete_archived). The function clears it only if that task, the holder, is no longer pending. A task whose
-- kept_for is its own ID halts a sequence, and stays. Returns whether it has released a task. p_isolate: see _run_batch.
--
-- Unless p_exhaustive is true, a call passes at most 1000 holders that have nothing to release, and the next call resumes after them.
-- The recursive query is a loose index scan, which reads one index entry per holder.
create or replace function pgqueue._release_kept(p_namespace text, p_max bigint, p_exhaustive boolean, p_isolate boolean)
returns boolean
language plpgsql
as $$
declare
	v_max_passed constant integer := case when not p_exhaustive then 1000 end;
	v_skipped bigint;
	v_after uuid;
	v_last uuid;
	v_position text;
	v_ctids tid[];
	v_batch record;
begin
	perform from pgqueue.task_history t where t.namespace = p_namespace and t.kept_for is not null order by t.kept_for limit 1;
	if not found then
		return false;
	end if;
	v_skipped := pgqueue._failure_offset(p_namespace, 'release kept');
	if not p_exhaustive then
		select c.position::uuid into v_after from pgqueue.chore c
		where c.namespace = p_namespace and c.name between 'kept tasks' and 'kept tasks'
		order by c.name desc limit 1;
	end if;
	with recursive holder (id, releases, passed) as (
		select coalesce(v_after, '00000000-0000-0000-0000-000000000000'), false, 0
		union all
		select n.id, r.releases, h.passed + (not r.releases)::integer
		from holder h
		cross join lateral (
			select t.kept_for as id from pgqueue.task_history t
			where t.namespace = p_namespace and t.kept_for > h.id order by t.kept_for limit 1
		) n
		cross join lateral (
			select (select true from pgqueue.task_live g
					where g.namespace = p_namespace and g.id = n.id and g.status in ('READY', 'RUNNING')) is null
				and (select true from pgqueue.task_history t
					where t.namespace = p_namespace and t.kept_for between n.id and n.id and t.id <> n.id
					order by t.kept_for limit 1) is not null as releases
			offset 0 -- prevents inlining, which would evaluate this subquery for each reference
		) r
		where (h.passed < v_max_passed) is not false
	)
	select array(
		select k.row_id
		from holder f
		cross join lateral (
			select t.ctid as row_id from pgqueue.task_history t
			where t.namespace = p_namespace and t.kept_for between f.id and f.id and t.id <> f.id
			order by t.kept_for for no key update skip locked
		) k
		where f.releases
		offset v_skipped
		limit p_max), (select h.id from holder h where h.passed = v_max_passed)
	into v_ctids, v_last;
	v_batch := pgqueue._run_batch(p_namespace, 'release kept', v_ctids::text[], null, p_isolate => p_isolate);
	perform pgqueue._save_failure_offset(p_namespace, 'release kept', v_skipped, cardinality(v_ctids) = p_max, cardinality(v_batch.failed));
	if cardinality(v_ctids) < p_max and v_last is distinct from v_after then -- after a full batch, the same holders may have more
		v_position := v_last::text;
		if (pgqueue._lock_job(p_namespace, 'kept tasks', 'infinity')).name is not null then
			update pgqueue.chore c set position = v_position where c.namespace = p_namespace and c.name = 'kept tasks';
		end if;
	end if;
	return v_batch.changed > 0;
end
$$;
