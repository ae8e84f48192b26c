-- Adds due tasks of one priority to p_claimed until it has p_limit, by weighted round robin over the lanes.
--
-- Finding the lanes is expensive in the cases that _claim_onward describes. Their heads are then cached for a second, during which other lanes
-- are searched only if the cached ones run dry, and only for recent tasks.
create or replace function pgqueue._claim_turns(
	p_namespace text, p_queue text, p_lease_id uuid, p_task_names text[], p_floor integer, p_limit integer, p_now timestamptz,
	p_priority integer, p_claimed pgqueue._claimed)
returns pgqueue._claimed
language plpgsql
volatile
as $$
declare
	r pgqueue.rotation := pgqueue._take_rotation(p_namespace, p_queue, p_priority, p_task_names);
	c pgqueue._claimed := p_claimed;
	v_left integer := p_limit - cardinality(c.tasks);
	v_since timestamptz := timestamptz '-infinity';
	v_turns integer := 1;
	v_heads pgqueue._lane_head[];
	v_cached boolean;
	v_timer timestamptz;
	v_weighted boolean;
	v_promoted uuid[];
	v_walked bigint := pg_stat_get_xact_tuples_returned('pgqueue.task_claim_idx'::regclass);
	v_lap record;
	v_changed boolean;
begin
	if r.first_timer_at is not null then
		if p_now - r.first_timer_at not between interval '-1 second' and interval '1 second' then
			r.first_timer := null;
			r.first_timer_at := null;
		end if;
	end if;
	select (
			select t.run_after
			from pgqueue.task_live t
			where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = p_priority and t.lane = 't' and t.run_after <= p_now
				and t.run_after >= coalesce(r.first_timer, '-infinity') and (p_task_names is null or t.name = any (p_task_names))
			order by t.run_after
			limit 1
		), exists (select from pgqueue.fairness_weight w where w.namespace = p_namespace)
	into v_timer, v_weighted;
	if pg_stat_get_xact_tuples_returned('pgqueue.task_claim_idx'::regclass) - v_walked > 2000 then
		r.first_timer := least(v_timer, p_now - interval '1 second');
		r.first_timer_at := coalesce(r.first_timer_at, pgqueue._now());
		v_changed := true;
	end if;
	if v_timer is not null then
		v_promoted := pgqueue._promote(p_namespace, r, p_task_names, p_floor, v_left, p_now, v_timer);
	end if;
	if r.heads_at is not null then
		if p_now - r.heads_at not between interval '-1 second' and interval '1 second' then
			r.heads := null;
			r.heads_at := null;
		elsif r.heads is not null then
			v_heads := r.heads;
			v_cached := true;
			v_since := least(r.heads_at - interval '1 second', v_timer);
		end if;
	end if;

	v_walked := pg_stat_get_xact_tuples_returned('pgqueue.task_claim_idx'::regclass);
	loop
		if v_weighted or v_heads is not null or v_since > '-infinity' then
			v_lap := pgqueue._claim_lap(p_namespace, p_queue, p_lease_id, p_task_names, p_floor, v_left, p_now,
				p_priority, r.lane, r.served, v_turns, v_heads, v_since, v_weighted);
		else
			v_lap := pgqueue._claim_plain_lap(p_namespace, p_queue, p_lease_id, p_task_names, p_floor, v_left, p_now, p_priority, r.lane);
		end if;
		if v_lap.lane is not null then
			c := row(c.tasks || v_lap.tasks, c.limited or v_lap.limited, c.suspects or v_lap.suspects, c.last_attempts or v_lap.last_attempts,
				p_priority, c.promoted)::pgqueue._claimed;
			v_left := p_limit - cardinality(c.tasks);
			v_changed := true;
			r.lane := v_lap.lane;
			r.served := v_lap.served;
			exit when v_left = 0;
			r.served := 100; -- the highest weight, so the turn is over
		end if;
		if v_lap.round is null then
			exit when v_cached is not true;
			v_cached := false;
		end if;
		v_heads := v_lap.heads;
		v_turns := greatest(v_left / v_lap.round, 1);
	end loop;

	if pg_stat_get_xact_tuples_returned('pgqueue.task_claim_idx'::regclass) - v_walked > 2000 + 20 * (p_limit - v_left) then
		if r.heads_at is null or r.heads is not null then
			r.heads := pgqueue._lane_heads(p_namespace, r, p_task_names, p_now);
			r.heads_at := coalesce(r.heads_at, pgqueue._now());
			v_changed := true;
		end if;
	end if;
	if v_changed then
		r.limited_task_id := case when (c.tasks[p_limit]).resource_keys is not null then (c.tasks[p_limit]).id end;
		perform pgqueue._save_rotation(p_namespace, r, p_now);
	end if;
	if v_promoted is not null then
		c.promoted := c.promoted or exists (select unnest(v_promoted) except select t.id from unnest(c.tasks) t);
	end if;
	return c;
end
$$;
