{{- /* The tasks b that may hold or inherit an active key: those in the array of IDs given as the argument that are pending. The array's
order, b.ordinal, is their rank. Both templates need the variable p_namespace. */ -}}
{{- define "pending tasks of key" -}}
unnest({{ . }}) with ordinality b (id, ordinal)
			cross join lateral (
				select o.status, o.expires_at, o.cancel_requested_at
				from pgqueue.task_live o where o.namespace = p_namespace and o.id = b.id limit 1
			) s
			where s.status in ('READY', 'RUNNING')
{{- end }}

{{- /* A query for the first of those tasks that was not cancelled, and has not expired at p_now. */ -}}
{{- define "first pending task of key" -}}
select b.id from {{ template "pending tasks of key" . }} and not pgqueue._past_expiry({{ template "key expiry" "s" }}, p_now)
			order by b.ordinal
			limit 1
{{- end -}}

-- Transfers an active key from a holder that is settled or deleted. Other tasks with this key may still be pending, such as a running task
-- that lost the key to a newer one (see _supersede). unique_lock.beside lists those tasks, and the first one that is pending inherits the
-- key. If there is none, p_task_id gets the key. If there is none and p_task_id is null, the holder stays the same.
--
-- With a non-null p_task_id, the result is true if p_task_id got the key. False means that another task inherited the key, or that the key
-- or its holder changed concurrently. The caller must then read the key again.
--
-- A concurrent call of pgqueue.retry can make the holder pending again, so this function checks the holder's status twice. The first check
-- runs after the key's row is locked. It sees any such retry, because pgqueue.retry locks the same row before it makes a task READY. The
-- second check, in the UPDATE, runs after the holder's row is locked, and sees any other status change made between the two locks.
--
-- _race_cause recognizes this function by its name, and reports a conflict in it as holder_changed.
create or replace function pgqueue._transfer_key(p_namespace text, p_key uuid, p_holder_id uuid, p_task_id uuid)
returns boolean
language plpgsql
volatile
as $$
declare
	v_beside uuid[];
begin
	select l.beside into v_beside
	from pgqueue.unique_lock l
	where l.namespace = p_namespace and l.key = p_key and l.task_id = p_holder_id
	for update;
	if not found then
		return false;
	end if;
	perform from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_holder_id and t.status in ('READY', 'RUNNING');
	if found then
		return false;
	end if;
	perform from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_holder_id
	for no key update;
	if v_beside is not null then
		v_beside := array(select b.id from {{ template "pending tasks of key" "v_beside" }} order by b.ordinal);
	end if;
	update pgqueue.unique_lock l
	set task_id = coalesce(v_beside[1], p_task_id, l.task_id), beside = nullif(v_beside[2:], '{}')
	where l.namespace = p_namespace and l.key = p_key and l.task_id = p_holder_id
		and not exists (
			select from pgqueue.task_live t
			where t.namespace = p_namespace and t.id = p_holder_id and t.status in ('READY', 'RUNNING'));
	return found and v_beside[1] is null;
end
$$;
