-- Discards one batch of the READY tasks that are past their expiry. It scans task_cancel_expiry_idx in order of expiry time and task ID.
-- The scan starts after (p_time, p_id), or at the beginning if p_time is null.
-- last_time, last_id: the p_time and p_id for the next call. If the batch was not full, they are p_now and null.
-- woken: the queues to notify.
--
-- Resuming where the previous call stopped avoids rereading rows that were locked or caused errors. It also skips the dead index entries
-- that cannot be removed while an old snapshot exists.
create or replace function pgqueue._discard_expired(
	p_namespace text, p_now timestamptz, p_time timestamptz, p_id uuid, out last_time timestamptz, out last_id uuid, out woken text[])
returns record
language plpgsql
volatile
set enable_seqscan = off
set enable_bitmapscan = off
set random_page_cost = 0
set cpu_index_tuple_cost = 100
set plan_cache_mode = force_generic_plan
set jit = off
as $$
declare
	v_batch constant integer := 1000;
	v_after_time constant timestamptz := coalesce(p_time, '-infinity');
	v_after_id constant uuid := coalesce(p_id, '00000000-0000-0000-0000-000000000000');
	v_ids uuid[];
begin
	with due as materialized (
		select t.id, t.expires_at
		from pgqueue.task_live t
		where t.namespace = p_namespace and (t.expires_at, t.id) > (v_after_time, v_after_id) and t.expires_at <= p_now
			and t.lease_id is null and t.status = 'READY' and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
		order by t.lease_id, t.expires_at, t.id
		limit v_batch
		for no key update skip locked
	)
	select array_agg(d.id order by d.expires_at, d.id), max(d.expires_at) into v_ids, last_time from due d;
	last_id := v_ids[v_batch];
	if last_id is null then
		last_time := p_now;
	end if;
	if v_ids is not null then
		woken := (pgqueue._run_batch(p_namespace, 'expire', v_ids::text[], p_now)).woken;
	end if;
end
$$;
