{{- /* The guard of _on_ended, for the RETURNING clause of a statement that writes the task t. A feature that must learn of outcomes adds
its column here and to the function below. A superseded task is passed as a member of a group, regardless of t.grouped, because _on_ended
must put the newer task in its place: t.grouped can still be unset for a task that has just joined (see UNTRACKED in _insert_members), and
the newer task could finish and be deleted before maintenance notices. The argument is the task's new status and
its last lease. */ -}}
{{- define "to release" -}}
pgqueue._to_release(t.id, {{ . }}, t.run_after, t.lock_key, t.resource_keys, t.grouped or t.superseded_by is not null,
			t.sequence_key)
{{- end -}}

-- Returns the input for _on_ended that describes what a task must release, or null if there is nothing to release. A settled task releases
-- its active key, resource keys, groups and sequence. A task that has returned to READY releases only its resource keys.
--
-- Every statement that may end a task calls this function through the template above, where PostgreSQL inlines it. The result is a
-- one-element array, so that array_agg can combine the results of many tasks.
create or replace function pgqueue._to_release(
	p_id uuid, p_status pgqueue.task_status, p_lease_id uuid, p_run_after timestamptz, p_lock_key uuid, p_resource_keys text[],
	p_grouped boolean, p_sequence_key text)
returns pgqueue._ended_task[]
language sql
immutable
parallel safe
as $$
select case
	when (p_lock_key is not null or p_grouped or p_sequence_key is not null) and p_status not in ('READY', 'RUNNING') then
		array[row(p_id, p_lock_key, p_resource_keys, p_grouped,
			case when p_sequence_key is not null then p_status end, p_lease_id, p_run_after)::pgqueue._ended_task]
	when p_resource_keys is not null and p_status <> 'RUNNING' then
		array[row(p_id, null, p_resource_keys, null, null, p_lease_id, p_run_after)::pgqueue._ended_task]
end
$$;
