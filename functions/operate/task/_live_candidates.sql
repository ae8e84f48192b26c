{{- /* The rows of three partial indexes. */ -}}
{{- $from := "from pgqueue.task_live t where t.namespace = p_namespace and" -}}
{{- $leased := print $from " t.lease_id is not null order by t.lease_id" -}}
{{- $waiting := print $from " t.waits_for is not null order by t.waits_for" -}}
{{- $requeued := print $from " t.claimable and t.requeued_at is not null order by t.requeued_at" -}}
{{- $matches := `t.queue = coalesce(p_queue, t.queue) and pgqueue._in_states(v_states, t.status,
				t.attempt + coalesce(t.earlier_failures, 0), t.run_after, t.waits_for, t.suspended_in = t.lease_number, p_now)` -}}
-- Returns IDs, newest first, that include all tasks of task_live in the states p_states, which must be neither READY nor SCHEDULED. It
-- reads partial indexes that leave out a backlog of new tasks. They are not in ID order, so the result is null if one has too many rows.
-- p_queue: only this queue; null for all. p_cursor: where the search's previous call ended, or null.
--
-- A running or finished task has a lease. One that is retrying or suspended was requeued, and is claimable unless it has a reason to wait.
create or replace function pgqueue._live_candidates(p_namespace text, p_states text[], p_queue text, p_now timestamptz, p_cursor uuid)
returns uuid[]
language plpgsql
stable
as $$
declare
	v_max constant integer := {{ template "max scanned" }};
	v_states constant text[] := p_states || case when 'HALTING' = any (p_states) then array['FAILED', 'LOST', 'DISCARDED'] end;
	v_ids uuid[];
begin
	-- Until the next vacuum, giving up costs a visit to each row, so a long search must not repeat it in every call. Unless a lookup has
	-- failed, a call ends at a task in the states. That may have changed since, but then it has been claimed, requeued or blocked.
	if p_cursor is not null then
		perform {{ $from }} t.id between p_cursor and p_cursor
			and (t.status = 'READY' and t.lease_number = 0 and not ({{ $matches }})
				and (p_states <@ '{RUNNING,RETRYING}' or t.requeued_at is null and t.waits_for is null)) is true
		order by t.id limit 1;
		if found then
			return null;
		end if;
	end if;
	if 'DUE' = any (p_states) then
		select d.ids into v_ids from pgqueue._due_tasks(p_namespace, p_queue, p_now, v_max + 1) d where not d.capped;
		if not found then
			return null;
		end if;
	end if;
	-- The sizes are tested first, which after a vacuum needs only the indexes.
	if p_states && '{RETRYING,BLOCKED}' then
		if exists (select {{ $waiting }} offset v_max) or exists (select {{ $requeued }} offset v_max) then
			return null;
		end if;
		v_ids := v_ids || array(select case when {{ $matches }} then t.id end {{ $waiting }})
			|| array(select case when {{ $matches }} then t.id end {{ $requeued }});
	end if;
	if not p_states <@ '{DUE,RETRYING,BLOCKED}' then
		if exists (select {{ $leased }} offset v_max) then
			return null;
		end if;
		v_ids := v_ids || array(select case when {{ $matches }} then t.id end {{ $leased }});
	end if;
	return array(select distinct i from unnest(v_ids) i where i is not null order by i desc);
end
$$;
