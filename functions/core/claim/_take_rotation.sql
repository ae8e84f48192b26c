{{- /* The value of rotation.task_names_hash for p_task_names. On Citus, an advisory lock covers only one node, so nodes must not share
cursors. Adding this server's start time to the hash gives each node its own rows. */ -}}
{{- define "rotation hash" -}}
case when p_task_names is null then 0 else (select coalesce(sum(hashtext(n)), 1) from unnest(p_task_names) n) end
		+ case when current_setting('citus.version', true) is null then 0
			else (extract(epoch from pg_postmaster_start_time()) * 1000000)::bigint end
{{- end -}}
-- Reserves a round-robin cursor for this queue, priority and set of task types until the transaction ends, and returns it. A cursor is a
-- row of the table pgqueue.rotation that records from which lane (see _lane) a task was last claimed. If no such row exists, the result is
-- a new cursor whose used_at is null.
--
-- Concurrent claims use different cursors, which are numbered by rotation.slot. Each claim takes the lowest number that is not reserved.
-- Every cursor cycles through all lanes, so each fairness key gets its share no matter which cursors the claims use.
--
-- The reservation is an advisory lock, because even SKIP LOCKED can block on a row that is being updated concurrently (see "Skipping locked
-- rows" in README.md). For each cursor number, all queues share 64 advisory locks, and a hash of the queue's name selects one. That limits
-- the number of locks that one claim takes when it reads many queues.
create or replace function pgqueue._take_rotation(p_namespace text, p_queue text, p_priority integer, p_task_names text[])
returns pgqueue.rotation
language plpgsql
volatile
as $$
declare
	v_hash constant bigint := {{ template "rotation hash" }};
	v_slot integer := 0;
	v_cursor pgqueue.rotation;
begin
	while not pg_try_advisory_xact_lock(hashtextextended('pgqueue rotation ' || p_namespace, v_slot * 64 + (hashtext(p_queue) & 63))) loop
		v_slot := v_slot + 1;
	end loop;
	select o.* into v_cursor
	from pgqueue.rotation o
	where o.namespace = p_namespace and o.queue = p_queue and o.priority = p_priority and o.task_names_hash = v_hash and o.slot = v_slot
	order by o.used_at desc
	limit 1;
	if not found then
		return row(p_namespace, p_queue, p_priority, v_hash, v_slot, null, {{ template "unkeyed lane" }}, {{ template "turn complete" }},
			null, null, null, null, null)::pgqueue.rotation;
	elsif v_cursor.limited_task_id is not null then
		if (select pgqueue._blocked_by(t.claimable, t.waits_for) from pgqueue.task_live t
			where t.namespace = p_namespace and t.id = v_cursor.limited_task_id limit 1) is not null then
			-- The last task that was claimed with this cursor is now blocked. Usually one of its resource keys was at its limit, so the
			-- claim did not start it (see _admit). End the turn of that task's lane, so that this claim starts with the next lane.
			v_cursor.served := {{ template "turn complete" }};
		end if;
	end if;
	return v_cursor;
end
$$;
