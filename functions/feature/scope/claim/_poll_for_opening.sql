{{- /* A sweep that is this late may have stopped, so the worker returns to its periodic polls. */ -}}
{{- $givenUp := "interval '-1 second'" -}}
-- Returns how soon the worker of p_claim, which does not listen, must poll for the tasks that the sweep wakes when a rate or closure allows
-- them (see _plan_polls). Returns null if there is no such time.
create or replace function pgqueue._poll_for_opening(p_claim pgqueue._claiming)
returns interval
language plpgsql
volatile
as $$
declare
	c alias for p_claim;
	v_namespace constant text := c.namespace;
	v_plan jsonb;
	v_next_step timestamptz;
	v_wait interval;
begin
	select o.cursors -> 'polls', o.due_at into v_plan, v_next_step
	from pgqueue.chore o where o.namespace = v_namespace and o.name between 'wake' and 'wake'
	order by o.name desc limit 1;
	if v_plan is null then
		return null;
	end if;
	v_plan := v_plan -> pgqueue._peer_key(c.queues, coalesce(c.lease_names, c.task_names), c.batch_names)::text;
	-- The plan is renewed less often than keys can open, but the sweep has a step at every opening. If that step is late, back off.
	v_wait := greatest((v_plan ->> 'at')::timestamptz, v_next_step) - c.now;
	if v_plan is null or v_wait < {{ $givenUp }} then
		return null;
	end if;
	return greatest(v_wait, -v_wait) + make_interval(secs => (v_plan -> 'lag')::float8 + random() * (v_plan -> 'spread')::float8);
end
$$;
