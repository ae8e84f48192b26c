create or replace function pgqueue.prune(
	retention interval default null,
	failed_retention interval default null,
	max_tasks integer default null,
	after uuid default null,
	namespace text default null,
	discarded_retention interval default null,
	lost_retention interval default null)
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
	v_error text := coalesce(pgqueue._retention_error('retention', prune.retention), pgqueue._retention_error('failed_retention', prune.failed_retention),
		pgqueue._retention_error('discarded_retention', prune.discarded_retention), pgqueue._retention_error('lost_retention', prune.lost_retention));
	v_max integer := coalesce(prune.max_tasks, 10000);
	v_now timestamptz := pgqueue._now();
	v_namespace text;
	v_part pgqueue.pruned;
	v_pruned pgqueue.pruned := (0::bigint, 0::bigint, 0::bigint, null::uuid);
begin
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	elsif v_max < 1 then
		raise exception using errcode = '22023', message = format('max_tasks is %s, it must be positive', v_max);
	end if;
	for v_namespace in select n from pgqueue._namespaces(pgqueue._authorized('prune', prune.namespace, null)) n loop
		v_part := pgqueue._prune(v_namespace, v_now, prune.retention, prune.failed_retention, coalesce(prune.after, '00000000-0000-0000-0000-000000000000'),
			greatest(pgqueue._expired_before(v_namespace, v_now, prune.retention, prune.failed_retention),
				pgqueue._expired_before(v_namespace, v_now, prune.retention, least(prune.failed_retention, prune.discarded_retention, prune.lost_retention))),
			v_max - v_pruned.tasks, prune.discarded_retention, prune.lost_retention);
		v_pruned.tasks := v_pruned.tasks + v_part.tasks;
		v_pruned.windows := v_pruned.windows + v_part.windows;
		v_pruned.last_id := coalesce(v_part.last_id, v_pruned.last_id);
		exit when v_pruned.tasks >= v_max;
	end loop;
	v_pruned.locks := pgqueue.release_stale(v_max, prune.namespace);
	return v_pruned;
end
$$;
comment on function pgqueue.prune is
'Deletes one batch of finished tasks past their retention, with their attempts, as well as expired windows and stale locks. Repeat until it deletes fewer than max_tasks. Pending tasks and open windows are never deleted. Locked rows are skipped, so concurrent calls are safe. Go workers prune automatically with prune_step. For a dry run, use preview_prune.
retention: how long to keep SUCCESSFUL tasks after they finish, 0 to 200 years; default as configured by set_retention. failed_retention: the same for FAILED, LOST and DISCARDED tasks.
discarded_retention, lost_retention: deprecated, use failed_retention. They override it for DISCARDED and LOST tasks.
max_tasks: default 10000. after: the previous batch''s last_id, to avoid rescanning kept rows; default start at the oldest task. namespace: default all; pass one when using after. Errors: 22023 bad argument.';
