-- Builds the enqueue request for a failure task (see _enqueue_failure_tasks) of type p_task_name. The request has the payload and metadata
-- of the failed task p_failed_id. It also has that task's fairness key, unless the type p_task_name declares its own. The other OUT
-- parameters are:
-- steps: the failed task's steps (see _step_results).
-- error: the reason why the type rejects the payload, or null if it is accepted. After a rejection, the request is built without the type's
-- resource keys and fairness key, because those are derived from the payload.
--
-- The first query below reads only those settings of the type that apply to a failure task. It omits the type's active, window and sequence
-- keys. Acquiring those keys could make the transaction that records the failure wait for a producer's lock. Active and window keys could
-- also merge the failure tasks of two different failures.
create or replace function pgqueue._failure_request(
	p_namespace text, p_failed_id uuid, p_task_name text, out request pgqueue._request, out steps jsonb, out error text)
returns record
language plpgsql
stable
as $$
declare
	v_no_limit constant integer := 268435455;
	v_type pgqueue.task_type;
	v_failed record;
begin
	select y.queue, y.priority, y.max_attempts, y.backoff, y.max_backoff, y.timeout, y.lease, y.policy, y.resource_keys, y.fairness_key,
		y.max_payload_bytes, y.resource_costs
	into v_type.queue, v_type.priority, v_type.max_attempts, v_type.backoff, v_type.max_backoff, v_type.timeout, v_type.lease,
		v_type.policy, v_type.resource_keys, v_type.fairness_key, v_type.max_payload_bytes, v_type.resource_costs
	from pgqueue.task_type y
	where y.namespace = p_namespace and y.name = p_task_name;
	select t.payload, t.metadata, t.policy, t.fairness_key::text into v_failed from pgqueue.task_live t
	where t.namespace = p_namespace and t.id = p_failed_id;
	v_type.name := p_task_name;
	v_type.max_payload_bytes := coalesce(v_type.max_payload_bytes, v_no_limit);
	begin
		steps := pgqueue._step_results(p_namespace, p_failed_id);
		request := pgqueue._new_request(p_task_name, v_failed.payload, p_metadata => v_failed.metadata,
			p_fairness_key => case when v_type.fairness_key is null then v_failed.fairness_key end);
		request.resolved := true; -- in advance, see _argument_error
		request := pgqueue._resolve(p_namespace, request, v_type);
		error := (request.refusal).error_message;
	exception when data_exception or undefined_object or program_limit_exceeded then
		-- undefined_object is caught because the type derives keys from the payload with JSON paths. PostgreSQL raises that error if such a
		-- path uses a variable, such as $x, since pgqueue defines none.
		error := sqlerrm;
	end;
	if error is not null then
		v_type.resource_keys := null;
		v_type.fairness_key := null;
		request := pgqueue._resolve(p_namespace, pgqueue._new_request(p_task_name, p_fairness_key => v_failed.fairness_key), v_type);
		request.payload := v_failed.payload;
		request.metadata := v_failed.metadata;
		steps := coalesce(steps, '{}');
	end if;
	if v_failed.policy ? 'requires' then -- its handler reads the same payload and steps
		request.policy := jsonb_set(coalesce(request.policy, '{}'), '{requires}', v_failed.policy -> 'requires');
	end if;
end
$$;
