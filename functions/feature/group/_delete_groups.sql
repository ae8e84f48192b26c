-- Deletes the rows of the groups p_group_ids from group_member and group_check. The caller must know that no task waits for these groups.
-- Locked rows are skipped: another transaction may be recording a member's outcome, for example. If a group still has rows in group_member
-- afterwards, the function inserts a new row in group_check, so that maintenance deletes the remaining rows later.
-- The same goes for the members of a group beyond the first 100,000, which bounds the cost of deleting one task.
create or replace function pgqueue._delete_groups(p_namespace text, p_group_ids uuid[])
returns void
language plpgsql
volatile
as $$
declare
	v_remaining uuid[];
begin
	delete from pgqueue.group_check c
	where c.namespace = p_namespace and c.ctid = any (array(
		select k.row_id
		from unnest(p_group_ids) i (id)
		cross join lateral (
			select o.ctid as row_id
			from pgqueue.group_check o
			where o.namespace = p_namespace and o.task_id = i.id and not o.as_member
			for update skip locked
		) k));
	delete from pgqueue.group_member m
	where m.namespace = p_namespace and m.ctid = any (array(
		select k.row_id
		from unnest(p_group_ids) i (id)
		cross join lateral (select o.ctid as row_id from pgqueue.group_member o
			where o.namespace = p_namespace and o.group_id between i.id and i.id
			order by o.group_id limit 100000 for update skip locked) k));
	select array_agg(i.id) into v_remaining
	from unnest(p_group_ids) i (id)
	cross join lateral (
		select from pgqueue.group_member m where m.namespace = p_namespace and m.group_id between i.id and i.id order by m.group_id limit 1
	) m;
	perform pgqueue._defer_group_check(p_namespace, v_remaining, false);
end
$$;
