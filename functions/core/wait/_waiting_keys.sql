-- Returns up to p_limit resource keys that have waiting tasks, in order, starting after p_after. The recursion is a loose index scan, which
-- reads one entry of task_wait_idx per key.
create or replace function pgqueue._waiting_keys(p_namespace text, p_after text, p_limit integer)
returns setof text
language sql
stable
parallel safe
as $$
with recursive waiting (waits_for, number) as (
	(select t.waits_for, 1
	from pgqueue.task_live t
	where t.namespace = p_namespace and t.waits_for > 'key ' || coalesce(p_after, '')
	order by t.waits_for limit 1)
	union all
	select (select t.waits_for from pgqueue.task_live t
		where t.namespace = p_namespace and t.waits_for > w.waits_for order by t.waits_for limit 1), w.number + 1
	from waiting w
	where w.number < p_limit and w.waits_for like 'key %'
)
select substring(w.waits_for from 5) from waiting w where w.waits_for like 'key %'
$$;
