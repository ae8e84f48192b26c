-- Returns up to p_max halted sequences, ordered by the ID of the task that halts them, starting after p_after.
create or replace function pgqueue._halted_sequences(p_namespace text, p_after uuid, p_max integer)
returns setof pgqueue.halted_sequence
language plpgsql
stable
as $$
declare
	v_after constant uuid := coalesce(p_after, '00000000-0000-0000-0000-000000000000');
	v_row record;
begin
	for v_row in
		select t.sequence_key, e.task_id, t.name, t.status, t.finished_at, e.key, e.number
		from pgqueue.sequence_entry e
		cross join lateral (
			select o.sequence_key, o.name, o.status, o.finished_at from pgqueue.task o
			where o.namespace = p_namespace and o.id = e.task_id
			limit 1
		) t
		where e.namespace = p_namespace and e.halts and e.has_turn and e.task_id > v_after
		order by e.task_id
		limit p_max
	loop
		return next row(v_row.sequence_key, v_row.task_id, v_row.name, v_row.status, v_row.finished_at,
			pgqueue._count_entries(p_namespace, v_row.key, v_row.number + 1))::pgqueue.halted_sequence;
	end loop;
end
$$;
