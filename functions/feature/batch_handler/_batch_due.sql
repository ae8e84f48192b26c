-- Computes when a batch should be claimed. p_task_names: its type, and the lease's capabilities.
--
-- p_size: the size of a full batch.
-- p_wait: how long a due task may wait for its batch to fill.
-- p_ranges: the index ranges to read (see "Positions" in README.md), or null to scan task_claim_idx from the front.
-- p_queue_limits: those of the claim, or null. Tasks do not count if the limit of their queue is 0.
--
-- OUT due_at: the time at which the oldest due task will have waited p_wait, or a due task half of the time until its expiry if that is
-- earlier, but at least a second before the expiry. It is null if no task is due, and -infinity (claim now) if the batch is full or if
-- counting stopped early, at v_max_rows rows or v_max_lanes lanes (see _lane). That can make a batch start too soon, but never too late.
-- OUT tasks: the number of due tasks that were counted.
create or replace function pgqueue._batch_due(
	p_namespace text, p_queues text[], p_task_names text[], p_size integer, p_wait interval, p_now timestamptz,
	p_ranges pgqueue._claim_range[], p_queue_limits jsonb, out due_at timestamptz, out tasks integer)
returns record
language plpgsql
stable
as $$
declare
	v_max_lanes constant integer := p_size + 100;
	v_max_rows constant integer := p_size + 10000;
	v_oldest timestamptz;
	v_latest timestamptz;
	v_cut_off boolean;
	v_woken uuid[];
	v_blocked bigint := bigint '0';
begin
	if p_ranges is null then
		p_ranges := pgqueue._find_ranges(p_namespace, p_queues, p_task_names, p_now, v_max_lanes, true);
		if cardinality(p_ranges) = v_max_lanes then
			due_at := '-infinity';
			tasks := 0;
			return;
		end if;
	end if;
	select count(*)::integer, min(m.run_after),
		min(m.expires_at - greatest((m.expires_at - m.run_after) / 2, interval '1 second')) filter (where isfinite(m.expires_at)),
		bool_or(m.ordinal = v_max_rows), array_agg(m.id) filter (where m.waits_for is not null)
	into tasks, v_oldest, v_latest, v_cut_off, v_woken
	from (
		select s.run_after, s.expires_at, s.waits_for, s.id, s.ordinal
		from (
			select d.name, d.policy, d.run_after, d.expires_at, d.waits_for, d.id, row_number() over () as ordinal
			from unnest(p_ranges) r
			cross join lateral (
				(select t.name, t.policy, t.run_after, t.expires_at, t.waits_for, t.id
				from pgqueue.task_live t
				where r.last_due is null and t.namespace = p_namespace and t.id = r.id and (t.claimable and t.run_after <= p_now) is true
				limit 1)
				union all
				(select t.name, t.policy, t.run_after, t.expires_at, t.waits_for, t.id
				from pgqueue.task_live t
				where r.last_due is not null and t.namespace = p_namespace and t.queue = r.queue and t.claimable and t.priority = r.priority
					and t.lane = r.lane and (t.run_after, t.id) >= (r.run_after, r.id) and t.run_after <= p_now
				order by t.run_after, t.id
				limit v_max_rows)
			) d
			where r.run_after <= p_now and p_queue_limits -> r.queue is distinct from '0' and (
				select q.paused_at from pgqueue.queue q where q.namespace = p_namespace and q.name between r.queue and r.queue
				order by q.name desc limit 1) is null
			limit v_max_rows
		) s
		where s.name = any (p_task_names) and pgqueue._is_capable(p_task_names, s.policy)
			and not pgqueue._past_expiry(s.expires_at, p_now) or s.ordinal = v_max_rows
		limit p_size
	) m;
	if v_woken is not null and tasks < p_size then
		-- Only as many tasks are woken as their limit allows, so those behind them in their wait lists (see _blocked_by) count too.
		select count(*) into v_blocked
		from (
			select from (
				select distinct on (t.waits_for, t.queue, t.priority) t.*
				from unnest(v_woken) i (id)
				cross join lateral (
					select o.waits_for, o.queue, o.priority, o.run_after, o.id from pgqueue.task_live o
					where o.namespace = p_namespace and o.id = i.id limit 1
				) t
				order by t.waits_for, t.queue, t.priority, t.run_after desc, t.id desc
			) w
			cross join lateral (
				select o.name, o.policy, o.expires_at, o.claimable from pgqueue.task_live o
				where o.namespace = p_namespace and o.waits_for = w.waits_for and o.queue = w.queue and o.priority = w.priority
					and (o.run_after, o.id) > (w.run_after, w.id)
				order by o.run_after, o.id limit 2 * p_size
			) b
			where not b.claimable and b.name = any (p_task_names) and pgqueue._is_capable(p_task_names, b.policy)
				and not pgqueue._past_expiry(b.expires_at, p_now)
			limit p_size
		) n;
	end if;
	due_at := case when tasks + v_blocked >= p_size or v_cut_off then '-infinity'
		else least(pgqueue._add_delay(v_oldest, p_wait), v_latest) end;
end
$$;
