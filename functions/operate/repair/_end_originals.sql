-- Gives each of the locked tasks p_task_ids the outcome "replaced by" its first element of p_copy_ids. A task that has succeeded, or that a
-- newer one has replaced already, stays as it is. The tasks keep their positions in sequences, which their replacements may take.
-- sequenced: what the caller must then pass to _on_ended, to give up the other positions. woken: the queues to notify.
-- p_join_groups: if true, the task's groups do not learn of the discard. The caller must enqueue the copy and then call _advance_groups,
-- which puts the copy in the task's place as it does a LATEST follower.
create or replace function pgqueue._end_originals(
	p_namespace text, p_task_ids uuid[], p_copy_ids uuid[], p_join_groups boolean, p_now timestamptz,
	out sequenced pgqueue._ended_task[], out woken text[])
returns record
language plpgsql
volatile
as $$
declare
	v_originals uuid[];
	v_copies uuid[];
	v_finished uuid[];
	v_ids uuid[];
	v_task pgqueue._ended_task;
	v_sequence_only pgqueue._ended_task;
	v_ended pgqueue._ended_task[];
begin
	select array_agg(r.id order by r.id), array_agg(r.copy_id order by r.id),
		array_agg(r.id order by r.id) filter (where r.status <> 'READY'),
		coalesce(array_agg(r.id order by r.id) filter (where r.status <> 'DISCARDED' or r.halts), '{}')
	into v_originals, v_copies, v_finished, v_ids
	from (
		select distinct on (i.id) i.id, i.copy_id, t.status, e.halts
		from unnest(p_task_ids, p_copy_ids) with ordinality i (id, copy_id, ordinal)
		cross join lateral (
			select o.status from pgqueue.task o where o.namespace = p_namespace and o.id = i.id and {{ template "replaceable" }} limit 1
		) t
		left join lateral {{ template "entry of" "i.id" }} e on true
		order by i.id, i.ordinal
	) r;
	perform pgqueue._reopen(p_namespace, i, '{FAILED,LOST,DISCARDED}') from unnest(v_finished) i;
	update pgqueue.task_live t set replaced_by = i.copy_id
	from unnest(v_originals, v_copies) i (id, copy_id)
	cross join lateral (select o.ctid as row_id from pgqueue.task_live o where o.namespace = p_namespace and o.id = i.id limit 1) l
	where t.namespace = p_namespace and t.ctid = l.row_id;
	for v_task in
		select u.*
		from pgqueue._end_tasks(p_namespace, v_ids, array_fill('DISCARDED'::pgqueue.task_status, array[cardinality(v_ids)]), p_now) e
		cross join lateral unnest(e.ended) u
	loop
		if v_task.sequence_status is not null then
			v_sequence_only.task_id := v_task.task_id;
			v_sequence_only.sequence_status := v_task.sequence_status;
			sequenced := array_append(sequenced, v_sequence_only);
		end if;
		v_task.sequence_status := null;
		v_task.grouped := v_task.grouped and not p_join_groups;
		v_ended := array_append(v_ended, v_task);
	end loop;
	if p_join_groups then
		-- A superseded task with a backoff would be reported as a failure (see _unretried_failure).
		update pgqueue.task_live t set superseded_by = t.replaced_by, backoff_until = case when t.expired then t.backoff_until end
		where t.namespace = p_namespace and t.id = v_originals[1];
	end if;
	woken := array(select q from pgqueue._on_ended(p_namespace, v_ended) q);
end
$$;
