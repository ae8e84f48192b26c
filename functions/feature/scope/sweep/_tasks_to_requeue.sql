{{- /* A key that reaches its limit more often than this keeps its wait lists (S22). */ -}}
{{- $after := "interval '1 minute'" -}}
{{- /* Each call takes one task for every so many seconds that the key has been below its limit. */ -}}
{{- $secondsPerTask := 10 -}}
-- Returns the rows of the tasks that the sweep takes off the front of the wait lists of p_capacities, or null. That ends the cost of
-- a list whose key has been below its limit for a while, and for the period of its rate.
--
-- No task waits for this, because _tasks_for_each_worker wakes those that claims would take. But claims block the tasks again if the key
-- reaches its limit after all. So the pace is slow at first, and grows with the time.
create or replace function pgqueue._tasks_to_requeue(p_namespace text, p_capacities pgqueue._key_capacity[], p_now timestamptz)
returns tid[]
language plpgsql
stable
as $$
begin
	return nullif(array(
		select t.row_id
		from unnest(p_capacities) r
		cross join lateral unnest(r.wait_lists) l
		cross join lateral (
			select t.ctid as row_id {{ template "from wait list" "r.key" }}
			limit greatest(date_part('epoch', p_now - r.below_limit_since) / {{ $secondsPerTask }}, 0)::integer
		) t
		where p_now - r.below_limit_since >= greatest(r.per, {{ $after }}) and r.opens_at is null
		limit {{ template "tasks per step" }}), '{}');
end
$$;
