-- For replace_originals: locks the tasks of p_origins, and returns the IDs of those to discard. That leaves out a READY task that has got
-- a newer LATEST payload. Raises an error if another task has, or cannot be discarded.
create or replace function pgqueue._lock_originals(p_namespace text, p_origins pgqueue._origin[])
returns uuid[]
language plpgsql
volatile
as $$
declare
	v_origin record;
	v_status pgqueue.task_status;
	v_ids uuid[];
begin
	for v_origin in
		select distinct on (o.id) o.id, o.requested_at, o.ordinality from unnest(p_origins) with ordinality o
		order by o.id nulls first, o.ordinality
	loop
		if v_origin.id is null then
			raise exception using errcode = '22023', message = format('item %s has no origin', v_origin.ordinality);
		elsif not pgqueue._reopen(p_namespace, v_origin.id, pgqueue._discardable_statuses(p_namespace, v_origin.id)) then
			perform pgqueue._raise_invalid_state(p_namespace, 'replace', v_origin.id, 'READY, FAILED or LOST');
		end if;
		select t.status into v_status from pgqueue.task_live t
		where t.namespace = p_namespace and t.id = v_origin.id and t.lock_key is not null
			and t.requested_at > coalesce(v_origin.requested_at, '-infinity');
		if not found then
			v_ids := array_append(v_ids, v_origin.id);
		elsif v_status <> 'READY' then
			raise exception using errcode = 'PQ009', detail = jsonb_build_object('task_id', v_origin.id)::text,
				message = format('invalid state: cannot replace task %s, it has got a newer payload since the export', v_origin.id);
		end if;
	end loop;
	return v_ids;
end
$$;
