-- Adds the tasks of these receipts to an open group. It skips error receipts and tasks that are already members. Raises an error if the
-- group is not open, or if one of the tasks comes later in the same sequence than the task that waits for the group, because the two would
-- wait for each other.
create or replace function pgqueue._add_members(p_namespace text, p_group_id uuid, p_receipts pgqueue.receipt[])
returns void
language plpgsql
volatile
as $$
declare
	v_now timestamptz := pgqueue._now();
begin
	perform pgqueue._raise(e) from pgqueue._group_closed_error(p_namespace, p_group_id) e where e.error_code is not null;
	perform pgqueue._raise(e) from pgqueue._sequence_cycle_error(p_namespace, p_group_id, p_receipts) e where e.error_code is not null;
	perform pgqueue._insert_members(p_namespace,
		-- Each receipt's joined_at is one microsecond after the previous one, so that group_results returns the members in this order.
		array_agg(row(p_group_id, v_now + r.ordinality * interval '1 microsecond', r.task_id)::pgqueue._membership),
		array_agg(r.disposition = 'REUSED'))
	from unnest(p_receipts) with ordinality r
	where r.error_code is null;
end
$$;
