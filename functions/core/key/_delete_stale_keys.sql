-- Deletes the rows of active keys that _release_stale_keys has locked, and returns their number.
--
-- The keys were chosen before they were locked, so this checks again that none of a key's tasks is pending. A call that makes a settled
-- task READY again first locks the key's row (see _reacquire_key), so the result of this check cannot change.
create or replace function pgqueue._delete_stale_keys(p_namespace text, p_ctids tid[])
returns bigint
language plpgsql
volatile
as $$
declare
	v_count bigint;
begin
	delete from pgqueue.unique_lock l
	where l.namespace = p_namespace and l.ctid = any (p_ctids)
		and (
			select true
			from unnest(l.task_id || l.beside) i (id)
			cross join lateral (
				select from pgqueue.task_live t
				where t.namespace = p_namespace and t.id = i.id and t.status in ('READY', 'RUNNING')
				limit 1
			) p
			limit 1) is null;
	get diagnostics v_count = row_count;
	return v_count;
end
$$;
