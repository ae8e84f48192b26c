create or replace function pgqueue.reap_lost(
	max_tasks integer default null,
	namespace text default null)
returns pgqueue.reaped
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
set enable_seqscan = off
set enable_hashjoin = off
set enable_mergejoin = off
set plan_cache_mode = force_custom_plan
as $$
declare
	v_left bigint := coalesce(reap_lost.max_tasks, 1000)::bigint;
	v_now timestamptz := pgqueue._now();
	v_namespace text;
	v_lease pgqueue.lease;
	v_ids uuid[];
	v_part pgqueue.reaped;
	v_total pgqueue.reaped := (0::bigint, 0::bigint, 0::bigint);
begin
	if v_left < 1 then
		raise exception using errcode = '22023', message = format('max_tasks is %s, it must be positive', v_left);
	end if;
	for v_namespace in select n from pgqueue._namespaces(pgqueue._authorized('reap_lost', reap_lost.namespace, null)) n loop
		for v_lease in
			select l.*
			from pgqueue.lease l
			where l.namespace = v_namespace and l.closed_at is null and l.expires_at <= v_now
			order by l.expires_at
			for update skip locked
		loop
			-- All tasks at once. One bad row must not stop the sweep: after an error one by one, without those that fail.
			v_ids := array[null::uuid];
			while v_left > 0 and v_ids <> '{}' loop
				begin
					v_part := pgqueue._reap_lease(v_lease, v_now, v_left, v_ids[1]);
					v_total.requeued := v_total.requeued + v_part.requeued;
					v_total.lost := v_total.lost + v_part.lost;
					v_total.discarded := v_total.discarded + v_part.discarded;
					v_left := v_left - v_part.requeued - v_part.lost - v_part.discarded;
				exception when others then
					raise warning 'pgqueue.reap_lost: worker %, lease %, task %: % (%)', v_lease.worker, v_lease.id,
						coalesce(v_ids[1]::text, 'any'), sqlerrm, sqlstate;
					if v_ids[1] is null then
						v_ids := v_ids || array(
							select t.id from pgqueue.task_live t
							where t.namespace = v_namespace and t.lease_id = v_lease.id and t.status = 'RUNNING'
							order by t.id);
					end if;
				end;
				v_ids := v_ids[2:];
			end loop;
			exit when v_left <= 0;
			perform pgqueue._end_lease(v_namespace, v_lease.id, v_now);
		end loop;
		exit when v_left <= 0;
	end loop;
	return v_total;
end
$$;
comment on function pgqueue.reap_lost is
'Reclaims tasks from expired leases and closes those sessions. A task becomes READY and keeps its active key if it has attempts left, and otherwise becomes LOST and releases the key. It becomes DISCARDED if it was cancelled or a LATEST follower supersedes it.
Tasks involved in repeated crashes are retried in progressively smaller sets, and a last attempt after a crash runs without other such tasks. This keeps a task that kills its worker from using up the attempts of others.
Locked leases and tasks are skipped, so workers and pg_cron can call it concurrently.
max_tasks: the limit for this call; default 1000. namespace: default all. Errors: 22023 bad argument.';
