-- Evaluates a wait for children from a single snapshot. The output "met" is true if the condition p_until holds or no child is pending. The
-- output "outcomes" is the result that the wait stores if it ends now.
--
-- That result identifies each child by its 1-based position in the items passed to spawn_children. "first" is the position of the child
-- that met a FIRST or FIRST_SUCCESS condition. "others" has the ID, status and error of each child that has not succeeded, by position.
-- Successful children are omitted, because their outcome cannot change and can be read later. The errors are truncated to 1,000,000
-- characters in total.
create or replace function pgqueue._child_outcomes(
	p_namespace text, p_group_id uuid, p_until pgqueue.child_condition, out met boolean, out outcomes jsonb)
returns record
language plpgsql
stable
as $$
begin
	select k.pending = 0 or k.first is not null, jsonb_build_object('first', k.first, 'others', coalesce(k.others, '{}'))
	into met, outcomes
	from (
		select count(*) filter (where c.ended_at is null) as pending,
			(array_agg(c.ordinal order by c.ended_at, c.ordinal) filter (
				where p_until = 'FIRST' and c.ended_at is not null or p_until = 'FIRST_SUCCESS' and c.status = 'SUCCESSFUL'))[1] as first,
			jsonb_object_agg(c.ordinal, jsonb_build_object('task_id', c.task_id, 'status', c.status, 'error',
				left(c.error, c.error_length)))
				filter (where c.status is distinct from 'SUCCESSFUL') as others
		from (
			select o.*, (1000000 / greatest(count(o.error) over (), 1))::integer as error_length
			from pgqueue._children(p_namespace, p_group_id, false) o
		) c
	) k;
end
$$;
