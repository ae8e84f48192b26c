-- Blocks the tasks that a pause applies to, and unblocks those whose pause has ended. To find them, it scans task_live in ID order, one
-- batch per call. A complete scan is called a pass; see "Pauses" in README.md. A new pass starts when the set of pauses changes. While any
-- pause exists, passes also repeat periodically, to catch tasks that earlier passes missed.
-- p_chore: the row of the maintenance job 'wake' in the table chore. Its pause_* columns store the progress of the pass.
-- p_searching: if false, this call does not start a periodic pass, and skips the final search for tasks that an ended pause still blocks.
-- _wake_step passes false to save work while an old snapshot prevents vacuuming.
-- chore: p_chore with the new progress, which the caller must save. unfinished: true if more work is ready. woken: the queues to notify.
create or replace function pgqueue._sweep_pauses(
	p_namespace text, p_chore pgqueue.chore, p_now timestamptz, p_searching boolean,
	out chore pgqueue.chore, out unfinished boolean, out woken text[])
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
	v_batch constant integer := 2000;
	v_first constant uuid := uuid '00000000-0000-0000-0000-000000000000';
	v_interval constant interval := interval '10 seconds';
	c alias for p_chore;
	v_hash bigint;
	v_reasons text[];
	v_after uuid;
	v_read uuid[];
	v_ids uuid[];
	v_job record;
begin
	unfinished := false;
	select bit_xor(hashtextextended(concat(p.kind, p.key, extract(epoch from p.paused_at)), 0)),
		array_agg(pgqueue._pause_wait(p.kind, p.key))
	into v_hash, v_reasons
	from pgqueue.pause p
	where p.namespace = p_namespace;
	if c.pause_position is null and v_hash is not null then
		c.pause_position := v_first;
		c.pause_hash := v_hash;
		c.pause_rescan_at := p_now + v_interval;
	end if;
	if c.pause_position is not null then
		v_after := c.pause_position;
		select array_agg(t.id order by t.id), array_agg(t.id order by t.id) filter (where t.outdated) into v_read, v_ids
		from (
			select o.id, {{ template "pause is outdated" "o" }} as outdated
			from pgqueue.task_live o
			where o.namespace = p_namespace and o.id > v_after
			order by o.id
			limit v_batch
		) t;
		woken := (pgqueue._run_batch(p_namespace, 'apply pauses', v_ids::text[], p_now)).woken;
		c.pause_position := coalesce(v_read[cardinality(v_read)], v_after);
		if cardinality(v_read) = v_batch then
			-- A batch takes roughly 10 ms, and each full batch postpones the next periodic pass by 50 times that long. This limits periodic
			-- passes to about 2% of the elapsed time, however many tasks there are.
			c.pause_rescan_at := c.pause_rescan_at + interval '0.5 seconds';
			chore := c;
			unfinished := true;
			return;
		end if;
		unfinished := v_hash is distinct from c.pause_hash;
		if unfinished or v_hash is not null and p_searching and c.pause_rescan_at <= p_now then
			c.pause_position := v_first;
			c.pause_hash := v_hash;
			c.pause_rescan_at := p_now + v_interval;
		elsif v_hash is null then
			c.pause_position := null;
		end if;
	end if;
	chore := c;
	if p_searching and not unfinished then
		-- Unblock the tasks that are still blocked by a pause that has ended. The scan above can miss such a task in two ways. The task may
		-- have been locked when the scan reached it. Or another transaction, whose snapshot still included the pause, may have blocked the
		-- task after the scan had read it.
		v_reasons := array(select r from pgqueue._pause_waits(p_namespace) r where (r = any (v_reasons)) is not true);
		if v_reasons <> '{}' then
			v_job := pgqueue._run_batch(p_namespace, 'apply pauses', pgqueue._paused_tasks(p_namespace, v_reasons, v_batch)::text[], p_now);
			woken := woken || v_job.woken;
			unfinished := v_job.changed > 0;
		end if;
	end if;
end
$$;
