{{- /* The time between two passes. */ -}}
{{- $pause := "interval '1 hour'" -}}
-- Deletes up to p_max expired rows from each table of the audit log, and returns whether more may be left.
--
-- A pass over the log starts every hour, and can take several calls. It deletes from audit_task first, and then from audit_part. Each call
-- saves its position in the row 'audit' in chore, so a pass reads each row of the log only once, even if that row cannot be deleted or an
-- old snapshot still sees it. The row in chore is created only when the namespace's first audit entry expires.
create or replace function pgqueue._prune_audit(p_namespace text, p_now timestamptz, p_max integer)
returns boolean
language plpgsql
volatile
as $$
declare
	v_no_id constant uuid := uuid '00000000-0000-0000-0000-000000000000';
	-- Audit entries with IDs below v_before have expired. An ID encodes the time at which its entry began, but an entry accepts further
	-- actions for up to _audit_max_duration. Entries are therefore kept for the retention plus _audit_max_duration.
	v_before constant uuid := pgqueue._min_id_at(p_now - pgqueue._audit_retention(p_namespace) - pgqueue._audit_max_duration());
	v_chore pgqueue.chore;
	-- The saved position, as a JSON object. 'task_part' and 'number' are the key of the last row read in audit_task, and 'part' is the last
	-- ID read in audit_part.
	v_after jsonb;
	v_task_part uuid;
	v_number bigint;
	v_part uuid;
	v_ctids tid[];
	v_more boolean;
begin
	perform from pgqueue.chore c where c.namespace = p_namespace and c.name between 'audit' and 'audit' order by c.name desc limit 1;
	if not found then
		perform from pgqueue.audit_part p where p.namespace = p_namespace and p.id < v_before order by p.id limit 1;
	end if;
	if found then
		v_chore := pgqueue._lock_job(p_namespace, 'audit', p_now, null, {{ $pause }});
	end if;
	if v_chore.name is null then
		return false;
	end if;
	v_after := v_chore.position::jsonb;
	v_task_part := coalesce((v_after ->> 'task_part')::uuid, v_no_id);
	v_number := coalesce((v_after ->> 'number')::bigint, 0);
	v_part := coalesce((v_after ->> 'part')::uuid, v_no_id);

	select array_agg(t.row_id), coalesce((array_agg(t.part_id order by t.part_id desc, t.number desc))[1], v_task_part),
		coalesce((array_agg(t.number order by t.part_id desc, t.number desc))[1], v_number)
	into v_ctids, v_task_part, v_number
	from (
		select o.ctid as row_id, o.part_id, o.number
		from pgqueue.audit_task o
		where o.namespace = p_namespace and (o.part_id, o.number) > (v_task_part, v_number) and o.part_id < v_before
		order by o.part_id, o.number
		limit p_max
	) t;
	perform pgqueue._run_batch(p_namespace, 'delete audit tasks', v_ctids::text[], p_now);
	v_more := coalesce(cardinality(v_ctids), 0) = p_max;
	if not v_more then
		select array_agg(p.row_id), coalesce((array_agg(p.id order by p.id desc))[1], v_part) into v_ctids, v_part
		from (
			select o.ctid as row_id, o.id
			from pgqueue.audit_part o
			where o.namespace = p_namespace and o.id > v_part and o.id < v_before
			order by o.id
			limit p_max
		) p;
		perform pgqueue._run_batch(p_namespace, 'delete audit parts', v_ctids::text[], p_now);
		v_more := coalesce(cardinality(v_ctids), 0) = p_max;
	end if;

	v_chore.position := case when v_more then jsonb_build_object('task_part', v_task_part, 'number', v_number, 'part', v_part)::text end;
	v_chore.due_at := case when v_more then p_now else p_now + {{ $pause }} end;
	update pgqueue.chore c
	set position = v_chore.position, due_at = v_chore.due_at
	where c.namespace = p_namespace and c.name = v_chore.name;
	return v_more;
end
$$;
