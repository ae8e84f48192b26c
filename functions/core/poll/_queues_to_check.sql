{{- $turnsChange := "p_state is distinct from c.poll_state and (p_state in ('waiting', 'away') or c.poll_state = 'polling')" -}}
{{- /* A poll without slots may not say which queues are full (see _leave_full_queues), so the peers' first may be any. */ -}}
{{- $firstIsUnknown := `c.max_tasks = 0 and w.lease_id is null
				and c.peer_key <> pgqueue._peer_key(c.queues, coalesce(c.lease_names, c.task_names), c.batch_names)` -}}
{{- /* The waiters of all queues run out at about the same time, so one queue shows whether to extend them. */ -}}
{{- $sampleChanges := `p_state = 'waiting' and pgqueue._changing_queues(
				c, array[c.queues[1 + floor(random() * cardinality(c.queues))::integer]], p_me, p_state, v_absent) <> '{}'` -}}
{{- $someoneWaits := "p_state <> 'polling' and (p_state = 'waiting' or w.lease_id is not null)" -}}
-- For a lease with several queues: returns those whose waiter a poll must look at, in byte order. The first of the lease's queues is always
-- among them. In a long list, the others cost nothing while nothing happens in them. p_me and p_state: as in _waiter_change.
create or replace function pgqueue._queues_to_check(p_claim pgqueue._claiming, p_me pgqueue._waiter, p_state text)
returns text[]
language plpgsql
volatile
as $$
declare
	c alias for p_claim;
	v_first text;
	v_waiters pgqueue._waiter[];
	v_watches pgqueue._watch[];
	v_paced_peers bigint[];
	v_absent uuid[];
	w pgqueue._waiter;
	v_queues text[] := c.queues;
begin
	if cardinality(c.queues) > {{ template "few queues" }} then
		v_first := (select min(q collate "C") from unnest(c.queues) q);
		select q.waiters, q.watches, q.paced_peers into v_waiters, v_watches, v_paced_peers
		from pgqueue.queue q where q.namespace = c.namespace and q.name between v_first and v_first
		order by q.name desc limit 1;
		w := pgqueue._waiter_of(v_waiters, p_me.peer_key);
		v_absent := (pgqueue._watch_of(v_watches, p_me.peer_key)).absent;
		v_queues := v_first || c.served;
		if {{ template "w is paced" "v_paced_peers" }} then -- the other queues need no waiter
			p_state := 'polling';
		elsif {{ template "must check every queue" }} or {{ $turnsChange }} or {{ $firstIsUnknown }} or {{ $sampleChanges }} then
			v_queues := v_queues || pgqueue._changing_queues(c, c.queues, p_me, p_state, v_absent);
		end if;
		if c.served is null or {{ $someoneWaits }} then
			v_queues := v_queues || pgqueue._queues_with_tasks(c.namespace, c.queues, c.ranges);
		end if;
	end if;
	return array(select distinct q collate "C" from unnest(v_queues) q order by 1);
end
$$;
