{{- $backlog := 2000 -}}
-- For a claim without a position that has met an expired task at the front of a priority. If a backlog of expired tasks follows, the
-- function returns the ranges of a position that skips them (see "Positions" in README.md), and otherwise null.
--
-- Building a position reads the backlog. Doing that first, instead of at the end of the claim, saves the claim from reading it as well.
-- p_queues: all queues of the claim, which together with p_task_names identify its position.
create or replace function pgqueue._skip_expired(
	p_namespace text, p_queue text, p_priority integer, p_queues text[], p_task_names text[], p_now timestamptz)
returns pgqueue._claim_range[]
language plpgsql
volatile
as $$
declare
	v_backlog boolean;
	v_position pgqueue.claim_position;
begin
	if current_setting('transaction_isolation') in ('repeatable read', 'serializable') then
		return null; -- see _save_position
	end if;
	select f.expired into v_backlog
	from (
		select pgqueue._past_expiry(t.expires_at, p_now) as expired,
			row_number() over (order by case when pgqueue._lanes_indexed() then t.lane end, t.run_after, t.id rows unbounded preceding) as n
		from pgqueue.task_live t
		where t.namespace = p_namespace and t.queue = p_queue and t.claimable and t.priority = p_priority
	) f
	where not f.expired or f.n = {{ $backlog }}
	limit 1;
	if v_backlog is not true then
		return null;
	end if;
	v_position := pgqueue._load_position(p_namespace, p_queues, p_task_names, p_now); -- the claim's previous queue may have saved one
	if v_position.ranges is null then
		-- The backlog's size is not known yet. This cost allows as many ranges as any position can have.
		perform pgqueue._save_position(p_namespace, p_queues, p_task_names, p_now, v_position, 3 * {{ template "max ranges" }});
		v_position := pgqueue._load_position(p_namespace, p_queues, p_task_names, p_now);
	end if;
	return v_position.ranges;
end
$$;
