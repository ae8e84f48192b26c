-- Called when LATEST requests have replaced the payloads of READY tasks, which are still locked. Returns the queues to notify.
-- p_paused: the tasks that a pause blocks, and whose fairness key may have changed. p_started: those that have been claimed before.
create or replace function pgqueue._on_replaced(p_namespace text, p_paused uuid[], p_started uuid[], p_now timestamptz)
returns setof text
language plpgsql
volatile
as $$
begin
	if p_paused is not null then
		return query select unnest(a.woken) from pgqueue._apply_pauses(p_namespace, p_paused, p_now) a;
	end if;
	if p_started is not null then
		perform pgqueue._delete_steps(p_namespace, p_started);
	end if;
end
$$;
