-- For replace_originals: locks the task of each of p_origins and returns its ID, or null for a READY task that has got a newer LATEST
-- payload, and so stays. Raises an error if a task cannot be replaced, or has state that only an edit or a copy may keep or drop.
create or replace function pgqueue._check_originals(p_namespace text, p_origins pgqueue._origin[])
returns uuid[]
language plpgsql
volatile
as $$
declare
	v_ids uuid[] := array(select o.id from unnest(p_origins) o);
	v_locked uuid[];
	v_staying uuid[];
	v_explained pgqueue.copy_explanation[];
	v_continued uuid[];
	v_task record;
begin
	if array_position(v_ids, null) is not null then
		raise exception using errcode = '22023', message = format('item %s has no origin', array_position(v_ids, null));
	end if;
	v_locked := pgqueue._lock_idle_tasks(p_namespace, v_ids);
	for v_task in
		select distinct on (i.id) i.id, t.status,
			t.lock_key is not null and t.requested_at > coalesce(i.requested_at, '-infinity') as newer,
			-- A task that has been discarded since the export is cancelled or replaced.
			i.id in (select unnest(v_locked)) and (t.status in ('READY', 'FAILED', 'LOST')
				or t.status = 'DISCARDED' and (e.halts or i.discarded_at = t.finished_at and t.replaced_by is null)) as accepted
		from unnest(p_origins) with ordinality i
		left join lateral (
			select o.status, o.lock_key, o.requested_at, o.finished_at, o.replaced_by from pgqueue.task o
			where o.namespace = p_namespace and o.id = i.id
			limit 1
		) t on true
		left join lateral {{ template "entry of" "i.id" }} e on true
		order by i.id, i.ordinality
	loop
		if v_task.accepted is not true then
			perform pgqueue._raise_invalid_state(p_namespace, 'replace', v_task.id, 'READY, FAILED or LOST');
		elsif v_task.newer and v_task.status <> 'READY' then
			raise exception using errcode = 'PQ009', detail = jsonb_build_object('task_id', v_task.id)::text,
				message = format('invalid state: cannot replace task %s, it has got a newer payload since the export', v_task.id);
		elsif v_task.newer then
			v_staying := array_append(v_staying, v_task.id);
		end if;
	end loop;
	v_ids := array(select case when i not in (select unnest(v_staying)) then i end from unnest(v_ids) i);
	v_explained := array(select e from pgqueue._explain_copies(p_namespace, v_ids, pgqueue._now()) e
		where e.earlier_copy_id is not null or array_remove(e.state, 'window key') <> '{}');
	if cardinality(v_explained) = 0 then
		return v_ids;
	end if;
	v_continued := array(
		select c.task_id from pgqueue._continued_tasks(p_namespace, array(select e.task_id from unnest(v_explained) e), null) c);
	select e.task_id, case when e.task_id = any (v_continued) then 'it has a copy already'
		else 'the new task would lack its ' || array_to_string(array_remove(e.state, 'window key'), ' and ') end as problem
	into v_task
	from unnest(v_explained) e
	where e.task_id in (select unnest(v_continued)) or array_remove(e.state, 'window key') <> '{}'
	limit 1;
	if found then
		raise exception using errcode = 'PQ009', detail = jsonb_build_object('task_id', v_task.task_id)::text,
			message = format('invalid state: cannot replace task %s, %s', v_task.task_id, v_task.problem),
			hint = 'Edit or copy that task instead.';
	end if;
	return v_ids;
end
$$;
