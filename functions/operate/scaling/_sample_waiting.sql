-- Finds tasks whose resource key has free capacity again, but which have not been woken yet. It returns up to about p_limit such tasks from
-- p_queues (null for all), leaving out expired and paused tasks. The result is a JSON array for _count_within_limits.
create or replace function pgqueue._sample_waiting(p_namespace text, p_queues text[], p_limit integer, p_now timestamptz)
returns jsonb
language plpgsql
stable
as $$
declare
	v_keys text[];
	v_capacities pgqueue._key_capacity[];
	v_heads pgqueue._candidate[];
	v_queues text[];
	v_ids uuid[];
begin
	if pgqueue._cleanup_deferred(p_namespace) then
		-- An old snapshot is preventing the removal of dead index entries (see _cleanup_deferred). A search for keys with waiting tasks
		-- would read all such entries in task_wait_idx. Instead, use the keys that _wake_step saved after its latest search. Add the first
		-- 1000 keys of the table resource_key, in case the saved list is out of date.
		select c.position::text[] into v_keys from pgqueue.chore c where c.namespace = p_namespace and c.name = 'search';
		v_keys := array(
			select unnest(v_keys) collate "C"
			union
			(select k.key from pgqueue.resource_key k where k.namespace = p_namespace order by k.key limit 1000));
	else
		v_keys := array(select k from pgqueue._waiting_keys(p_namespace, null, 1000) k);
		if p_queues is not null then
			-- Keep only the keys that have a waiting task in p_queues. This check costs far less than reading each key's capacity below.
			v_keys := array(
				select distinct k.key
				from unnest(v_keys) k (key)
				cross join unnest(p_queues) q (name)
				cross join lateral (
					select from pgqueue.task_live t
					where t.namespace = p_namespace and t.waits_for = pgqueue._key_wait(k.key) and t.queue = q.name
					order by t.priority desc, t.run_after, t.id limit 1
				) w);
		end if;
	end if;
	v_capacities := array(select r from pgqueue._resource_capacity(p_namespace, pgqueue._no_slot_requests(v_keys), p_now) r
		where cardinality(r.wait_lists) > 0 and r.free > 0);
	if cardinality(v_capacities) = 0 then
		return jsonb '[]';
	end if;
	v_heads := pgqueue._wait_list_heads(p_namespace, v_capacities, 1 + p_limit / cardinality(v_capacities), p_now);
	v_queues := pgqueue._unpaused_queues(p_namespace, coalesce(p_queues, array(select distinct h.queue::text from unnest(v_heads) h)));
	v_ids := array(select h.id from unnest(v_heads) h where not h.claimable and h.queue = any (v_queues) limit 2 * p_limit);
	return (
		select coalesce(jsonb_agg({{ template "limited task" "t" }} order by t.priority desc, t.run_after, t.id), '[]')
		from unnest(v_ids) i (id)
		cross join lateral (
			select o.id, o.resource_keys, o.policy, o.priority, o.run_after, o.expires_at, o.name, o.fairness_key from pgqueue.task_live o
			where o.namespace = p_namespace and o.id = i.id limit 1
		) t
		where not pgqueue._past_expiry(t.expires_at, p_now) and not {{ template "is paused" "t" }});
end
$$;
