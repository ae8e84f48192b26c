-- Copies the signals of a task that has ended without success to its follower, if their payloads are equal. The follower starts over, so it
-- also needs those that the task has received. A signal of the same name that the follower already has wins. Nothing is copied from a task
-- that was cancelled or had expired before the follower came, or whose failure task undoes its work. Nor is anything copied to an
-- operator's copy, or to an older task that was retried.
--
-- Returns false if a sender's transaction is in the way. The caller must then try again later.
create or replace function pgqueue._pass_signals(p_namespace text, p_task_id uuid, p_follower_id uuid)
returns boolean
language plpgsql
volatile
{{ template "hot profile" }}
as $$
declare
	v_lock_timeout text;
	v_generations record;
begin
	perform from pgqueue.signal g where g.namespace = p_namespace and g.task_id = p_task_id limit 1;
	if not found then
		return true;
	end if;
	select {{ template "signal generation" "t" }} as source, f.generation as target into v_generations
	from pgqueue.task t
	cross join lateral (
		select o.status, o.payload, o.created_at, {{ template "signal generation" "o" }} as generation
		from pgqueue.task o
		where o.namespace = p_namespace and o.id = p_follower_id
		limit 1
	) f
	where t.namespace = p_namespace and t.id = p_task_id and t.replaced_by is null and t.status <> 'SUCCESSFUL' and f.status <> 'SUCCESSFUL'
		and t.failure_task_id is null and f.created_at >= t.created_at
		and (least(t.cancel_requested_at, t.expires_at) <= f.created_at) is not true
		and pgqueue._comparable(f.payload) = pgqueue._comparable(t.payload);
	if not found then
		return true;
	end if;
	begin
		v_lock_timeout := current_setting('lock_timeout');
		perform pgqueue._set_lock_timeout('10ms');
		insert into pgqueue.signal (namespace, task_id, generation, name, bytes, sent_at, value)
		select g.namespace, p_follower_id, v_generations.target, g.name, g.bytes, g.sent_at, g.value
		from pgqueue.signal g
		where g.namespace = p_namespace and g.task_id = p_task_id and g.generation = v_generations.source and g.value is not null
			and pgqueue._require_primary_key('pgqueue.signal')
		on conflict do nothing;
		if found then
			perform pgqueue._defer_step_check(p_namespace, p_follower_id);
		end if;
		perform pgqueue._set_lock_timeout(v_lock_timeout);
	exception when lock_not_available or serialization_failure then
		return false;
	end;
	return true;
end
$$;
