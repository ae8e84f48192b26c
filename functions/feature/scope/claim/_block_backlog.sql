-- Reads about p_limit tasks behind the tasks p_blocked, which a claim has just blocked on p_keys, and blocks those that have a full key
-- too. Returns their number. It looks where those tasks came from: in their lanes of the queue (see _lane), or in the wait list of another
-- key of p_capacities.
create or replace function pgqueue._block_backlog(
	p_namespace text, p_task_names text[], p_capacities pgqueue._key_capacity[], p_blocked pgqueue._candidate[], p_keys text[],
	p_limit integer, p_now timestamptz)
returns integer
language plpgsql
volatile
as $$
declare
	v_queue constant text := (p_blocked[1]).queue;
	v_last constant pgqueue._candidate[] := array(
		select distinct on (b.priority, b.lane) b from unnest(p_blocked) b order by b.priority, b.lane, b.run_after desc, b.id desc);
	v_left constant text[] := array(select distinct b.wait_key from unnest(p_blocked) b where b.wait_key <> all (p_keys));
	v_share constant integer := 1 + p_limit / (cardinality(v_last) + cardinality(v_left));
	v_tasks pgqueue._candidate[];
	v_capacities pgqueue._key_capacity[];
	v_capacity pgqueue._key_capacity;
	v_requests pgqueue._slot_request[];
	v_rows tid[];
	v_fence constant bigint := {{ template "token at" "p_now" }};
	v_stalled text[];
	v_blockers text[];
begin
	select array_agg({{ template "candidate" "false" }}) into v_tasks
	from unnest(v_last) b
	cross join lateral (
		select {{ template "candidate columns" }}
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.queue = b.queue and t.claimable and t.priority = b.priority and t.lane = b.lane
			and (t.run_after, t.id) > (b.run_after, b.id) and t.run_after <= p_now
		order by t.run_after, t.id
		limit v_share
	) t
	where t.resource_keys is not null;
	foreach v_capacity in array p_capacities loop
		continue when v_capacity.key <> all (v_left);
		v_capacity.free := v_share;
		v_capacities := v_capacities || v_capacity;
	end loop;
	if v_capacities is not null then
		v_tasks := v_tasks || pgqueue._wait_list_heads(p_namespace, v_capacities, v_share, p_now);
	end if;
	if v_tasks is null then
		return 0;
	end if;

	-- Lock only the keys that look full, and then check them again.
	v_requests := pgqueue._no_slot_requests(array(select unnest(t.keys) from unnest(v_tasks) t except select unnest(p_keys)));
	v_requests := pgqueue._no_slot_requests(
		p_keys || array(select r.key from unnest(pgqueue._read_capacities(p_namespace, v_requests, p_now, true)) r where r.free <= 0));
	v_requests := (pgqueue._take_resource_keys(p_namespace, v_requests, v_fence)).taken;
	v_capacities := array(
		select r from unnest(pgqueue._read_capacities(p_namespace, v_requests, p_now, true)) r
		where r.free <= 0 or r.key = any (p_keys));
	v_stalled := array(select unnest(p_keys) except select r.key from unnest(v_capacities) r);
	if v_stalled <> '{}' then
		v_stalled := pgqueue._record_stalls(p_namespace, v_stalled, v_stalled,
			array(select t from unnest(v_tasks) t where t.queue = v_queue), p_now);
	end if;
	p_keys := v_stalled || array(select r.key from unnest(v_capacities) r);
	v_rows := array(
		select t.row_id from unnest(v_tasks) t
		where t.queue = v_queue and t.keys && p_keys and (t.claimable or t.wait_key <> all (p_keys))
			and not exists (select from unnest(v_capacities) r where t.costs is not null and pgqueue._cost(t.costs, r.key) > r.rate));
	select array_agg({{ template "candidate" "true" }}),
		array_agg((select k from unnest(t.resource_keys) k where k = any (p_keys) limit 1))
	into v_tasks, v_blockers
	from (
		select {{ template "candidate columns" }}
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.ctid = any (v_rows)
			and (t.queue = v_queue and t.run_after <= p_now and t.resource_keys && p_keys and t.status = 'READY'
				and (t.claimable or pgqueue._is_wait(t.waits_for, 'key'))) is true
			and (t.name = any (p_task_names)) is not false and pgqueue._is_capable(p_task_names, t.policy)
			and not pgqueue._past_expiry(t.expires_at, p_now) and pgqueue._lockable(t.xmin, t.xmax, t.tableoid, t.ctid)
		for no key update skip locked
	) t;
	if v_tasks is null then
		return 0;
	end if;
	v_capacities := pgqueue._join_wait_lists(p_namespace, v_capacities, v_tasks, v_blockers, null, p_now);
	perform pgqueue._save_capacities(p_namespace, v_capacities, null, null,
		greatest(v_fence, (select max(r.fence) from unnest(v_capacities) r)), p_now);
	return cardinality(v_tasks);
end
$$;
