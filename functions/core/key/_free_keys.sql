-- Deletes the rows of the active keys that ended tasks hold, and returns their number. This is only cleanup, because a key whose holder is
-- settled counts as free. A locked row can therefore be skipped: the next enqueue takes it over, or release_stale deletes it. A row that
-- lists other tasks (l.beside) is left to _hand_over_keys.
create or replace function pgqueue._free_keys(p_namespace text, p_tasks pgqueue._ended_task[])
returns bigint
language plpgsql
volatile
as $$
declare
	v_count bigint;
begin
	delete from pgqueue.unique_lock u
	where u.namespace = p_namespace and u.ctid = any (array(
		select h.row_id
		from unnest(p_tasks) e
		cross join lateral (
			select l.ctid as row_id
			from pgqueue.unique_lock l
			where l.namespace = p_namespace and l.key between e.lock_key and e.lock_key and l.task_id = e.task_id and l.beside is null
				and pgqueue._lockable(l.xmin, l.xmax, l.tableoid, l.ctid)
			order by l.key desc
			limit 1
			for update skip locked
		) h));
	get diagnostics v_count = row_count;
	return v_count;
end
$$;
