-- Deletes up to p_max archived tasks that are past their retention, shortest retention first. p_overrides: see _override.
-- p_exhaustive: tasks that are set aside for a group do not count towards p_max. unfinished: it stopped at the limit.
create or replace function pgqueue._prune_history(
	p_namespace text, p_now timestamptz, p_overrides interval[], p_max bigint, p_exhaustive boolean, out tasks bigint, out last_id uuid, out unfinished boolean)
returns record
language plpgsql
set enable_seqscan = off
set enable_bitmapscan = off
set random_page_cost = 0
set cpu_index_tuple_cost = 100
set plan_cache_mode = force_generic_plan
set jit = off
as $$
declare
	v_left bigint := p_max;
	v_kind record;
	v_places tid[];
	v_batch record;
	v_failed tid[] := array[]::tid[];
	v_ids uuid[];
	v_tallies pgqueue._tally[];
begin
	tasks := bigint '0';
	perform pgqueue._release_kept(p_namespace, p_max);
	for v_kind in select k.* from pgqueue._expired_kinds(p_namespace, p_now, p_overrides) k order by k.cutoff desc, k.oldest loop
		while v_left > 0 loop
			v_places := array(
				select t.ctid
				from pgqueue.task_history t
				where t.namespace = p_namespace and t.kept_for is null and t.queue = v_kind.queue and t.name = v_kind.name and t.status = v_kind.status
					and t.finished_at between v_kind.oldest and v_kind.cutoff and (t.ctid = any (v_failed)) is not true
				order by t.finished_at
				limit v_left
				for update skip locked);
			exit when v_places = '{}';
			v_batch := pgqueue._run_batch(p_namespace, 'prune', v_places::text[], p_now);
			v_ids := coalesce(v_batch.deleted, '{}');
			v_failed := v_failed || v_batch.failed::tid[];
			v_tallies := v_tallies || row(v_kind.queue, v_kind.name, v_kind.status, -cardinality(v_ids), null, null, null, null)::pgqueue._tally;
			tasks := tasks + cardinality(v_ids);
			last_id := coalesce(v_ids[cardinality(v_ids)], last_id);
			v_left := v_left - case when p_exhaustive then cardinality(v_ids) else cardinality(v_places) - cardinality(v_batch.failed) end;
			exit when cardinality(v_ids) = cardinality(v_places);
		end loop;
	end loop;
	perform pgqueue._count_later(p_namespace, v_tallies);
	unfinished := v_left <= 0;
end
$$;
