-- Returns the distinct wait reasons (see _pause_wait) of the tasks that are blocked by a pause. The recursive query emulates a loose index
-- scan: it reads one entry of task_wait_idx per distinct reason.
create or replace function pgqueue._pause_waits(p_namespace text)
returns setof text
language sql
stable
parallel safe
as $$
with recursive waiting (waits_for) as (
	select text 'pause ' collate "C"
	union all
	select (
		select t.waits_for from pgqueue.task_live t
		where t.namespace = p_namespace and t.waits_for > w.waits_for and t.waits_for < 'pause!'
		order by t.waits_for limit 1)
	from waiting w
	where w.waits_for is not null
)
select w.waits_for from waiting w where w.waits_for > 'pause '
$$;
