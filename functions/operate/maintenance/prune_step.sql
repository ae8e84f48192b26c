create or replace function pgqueue.prune_step(
	namespace text default null,
	time_limit interval default null)
returns pgqueue.pruned
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "indexed profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('prune_step', prune_step.namespace);
	v_now timestamptz := pgqueue._now();
	v_chore pgqueue.chore := pgqueue._lock_job(v_namespace, 'prune', v_now, '30 seconds');
	v_part record;
	v_stale record;
	v_more_audit boolean;
	v_pruned pgqueue.pruned := (0::bigint, 0::bigint, 0::bigint, null::uuid);
begin
	if v_chore.name is null then
		return v_pruned;
	end if;
	v_chore.due_at := v_now + interval '5 seconds';
	-- Archive up to 10 batches if the archive job is due within half a second. This serves clients that call prune_step every few seconds
	-- and never call archive_step.
	for v_batch in 1 .. 10 loop
		exit when not pgqueue._archive_step(v_namespace, v_now + interval '0.5 seconds', 5000);
		if pgqueue._now() - v_now >= pgqueue._time_allowed(prune_step.time_limit) then
			v_chore.due_at := v_now;
			exit;
		end if;
	end loop;
	if not pgqueue._defer_cleanup(v_namespace) then
		v_part := pgqueue._prune(v_namespace, v_now, null, 10000, false, prune_step.time_limit, p_bounded => true);
		v_stale := pgqueue._release_stale(v_namespace, 1000, p_max_batches => 10, p_time_limit => prune_step.time_limit);
		v_pruned := (v_part.tasks, v_part.windows, v_stale.keys, v_part.last_id);
		v_more_audit := pgqueue._prune_audit(v_namespace, v_now, 10000);
		if v_part.unfinished or v_stale.unfinished or v_more_audit then
			v_chore.due_at := v_now;
		end if;
	end if;
	if v_chore.due_at = v_now then
		perform set_config('pgqueue.maintenance_unfinished', 'true', true); -- for run_job, since the result counts only some of the work
	end if;
	update pgqueue.chore c
	set due_at = v_chore.due_at
	where c.namespace = v_namespace and c.name = v_chore.name;
	return v_pruned;
end
$$;
comment on function pgqueue.prune_step is
'Runs the next step of archiving and pruning, at a cost that depends on what it deletes and not on what is kept. Workers call it every few seconds. Call it again immediately if it deleted tasks. A call that comes too early, or while another runs in the namespace, returns zeros immediately, so the cost does not grow with the number of workers. While an old snapshot keeps thousands of deleted rows from being removed, it deletes no more and returns zeros; prune does not wait.
time_limit: archiving and pruning each stop after about this long, or a fifth of statement_timeout if that is less, but not before they have made progress; default none. Pass it if large tasks could make every call time out. namespace: default ''default''.';
