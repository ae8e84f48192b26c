-- Counts the RUNNING tasks of p_queues (null for all) whose lease has expired or, if p_expired is false, whose lease is live. Tasks of an
-- expired lease count only if their queue, type and fairness key are not paused. p_pauses: the result of _current_pauses.
--
-- task_lease_idx also lists a lease's finished tasks until they are archived, so an exact count can be expensive. The function therefore
-- falls back on an estimate of one task for each expired (or live) lease that serves these queues. The function reads at most p_limit
-- tasks, and if it reaches p_limit, returns the larger of its count and the estimate. While an old snapshot defers archiving, it reads no
-- tasks and returns the estimate.
create or replace function pgqueue._count_leased(
	p_namespace text, p_queues text[], p_pauses text[], p_expired boolean, p_limit integer, p_now timestamptz)
returns bigint
language plpgsql
stable
set enable_seqscan = off
set enable_bitmapscan = off
set random_page_cost = 0
set cpu_index_tuple_cost = 100
set plan_cache_mode = force_generic_plan
set jit = off
as $$
declare
	v_ids uuid[];
	v_serving bigint;
	v_queues text[];
	v_read bigint;
	v_unpaused text[];
begin
	select array_agg(l.id order by l.id), count(*) filter (where p_queues is null or (l.queues && (p_queues || text '*')) is not false)
	into v_ids, v_serving
	from pgqueue.lease l
	where l.namespace = p_namespace and l.closed_at is null and ((l.expires_at > p_now) is not true) = p_expired;
	if v_ids is null or pgqueue._cleanup_deferred(p_namespace) then
		return v_serving;
	end if;
	select array_agg(s.queue) filter (where s.status = 'RUNNING' and (s.queue = any (p_queues)) is not false
			and not (p_expired and pgqueue._is_paused(s.name, s.fairness_key, p_pauses))), count(*)
	into v_queues, v_read
	from (
		select t.*
		from unnest(v_ids) l (id)
		cross join lateral (
			select o.queue, o.status, o.name, o.fairness_key from pgqueue.task_live o
			where o.namespace = p_namespace and o.lease_id between l.id and l.id
			order by o.lease_id limit p_limit
		) t
		limit p_limit
	) s;
	if p_expired then
		v_unpaused := pgqueue._unpaused_queues(p_namespace, v_queues);
		v_queues := array(select q from unnest(v_queues) q where q = any (v_unpaused));
	end if;
	return greatest(cardinality(v_queues), case when v_read = p_limit then v_serving else 0 end);
end
$$;
