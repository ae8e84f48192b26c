-- Stores a type's declaration, unless its release is ignored. p_arguments: those of declare_task, each of which is valid by itself, as a
-- JSON object. p_replay: true if a rollback repeats a recorded declaration, which may remove anything.
create or replace function pgqueue._declare_type(p_namespace text, p_name text, p_arguments jsonb, p_release bigint, p_replay boolean)
returns void
language plpgsql
volatile
as $$
declare
	v_arguments constant jsonb := p_arguments || jsonb_build_object('release', p_release);
	v_now constant timestamptz := pgqueue._now();
	v_keeps boolean;
	v_created boolean;
	v_error_receipt pgqueue.receipt;
	v_old pgqueue.task_type;
	v_new pgqueue.task_type;
begin
	perform pgqueue._warn_of_omission(null);
	-- A call that keeps further settings does not repeat a release's declaration, even if it has the same arguments.
	if p_release is null and not pgqueue._declares_whole_type(v_arguments) then
		select y.* into v_old from pgqueue.task_type y where y.namespace = p_namespace and y.name = p_name;
		v_keeps := found and pgqueue._declared_type(v_arguments, v_old)
			*<> pgqueue._declared_type(v_arguments || '{"release": 1, "known_settings": null}', v_old);
	end if;
	if not pgqueue._accept_declaration(p_namespace, 'type', p_name, p_release,
			p_arguments || jsonb_build_object('keeps_more', nullif(v_keeps, false))) then
		return;
	end if;
	if p_arguments ->> 'on_failure' <> '' then
		perform pgqueue._check_on_failure(p_namespace, p_name, p_arguments ->> 'on_failure');
	end if;
	loop
		insert into pgqueue.task_type (namespace, name, active_required, window_required, on_failure_discarded, declared_at)
		values (p_namespace, p_name, false, false, false,
			case when pgqueue._require_primary_key('pgqueue.task_type') then v_now end)
		on conflict do nothing;
		v_created := found;
		select y.* into v_old from pgqueue.task_type y
		where y.namespace = p_namespace and y.name = p_name
		for no key update;
		exit when found;
	end loop;
	v_new := pgqueue._declared_type(v_arguments, v_old);
	if not p_replay then
		perform pgqueue._check_declared_type(v_arguments, v_old, v_new);
		if pgqueue._declares_whole_type(v_arguments) then
			perform pgqueue._check_omissions(v_arguments, v_old, v_new);
		end if;
	end if;
	v_new.former_keys := pgqueue._former_keys(v_old, v_new, p_release, pgqueue._now());
	perform pgqueue._check_selector_change(p_namespace, v_old, v_new);
	v_error_receipt := case when v_new.encoded then pgqueue._encoded_type_error(v_new) end;
	if v_error_receipt.error_code is not null then
		perform pgqueue._raise(v_error_receipt);
	end if;
	update pgqueue.task_type y
	set declared_at = v_now, encoded = v_new.encoded,
		queue = v_new.queue, priority = v_new.priority, max_attempts = v_new.max_attempts, backoff = v_new.backoff,
		max_backoff = v_new.max_backoff, timeout = v_new.timeout, lease = v_new.lease, max_payload_bytes = v_new.max_payload_bytes,
		resource_keys = v_new.resource_keys, fairness_key = v_new.fairness_key, sequence_key = v_new.sequence_key,
		continue_sequence = v_new.continue_sequence, active_required = v_new.active_required, active_selector = v_new.active_selector,
		window_required = v_new.window_required, window_selector = v_new.window_selector, window_length = v_new.window_length,
		on_duplicate = v_new.on_duplicate, on_failure = v_new.on_failure, on_failure_discarded = v_new.on_failure_discarded,
		expires_after = v_new.expires_after, window_key_only = v_new.window_key_only, policy = v_new.policy,
		resource_costs = v_new.resource_costs, active_key_template = v_new.active_key_template,
		window_key_template = v_new.window_key_template, former_keys = v_new.former_keys
	where y.namespace = p_namespace and y.name = p_name;
	v_old.former_keys := v_new.former_keys;
	if v_created or v_old *<> v_new then -- the operator *<> compares the rows' bytes, because jsonpath has no equality operator
		if not v_created then
			perform pgqueue._announce_declaration(p_namespace, 'type', p_name);
		end if;
		perform pgqueue._audit(p_namespace, 'declare_task',
			(to_jsonb(v_new) - '{namespace,name,key_name,policy,declared_at,former_keys}'::text[])
				|| jsonb_build_object('task_name', v_new.name));
	end if;
end
$$;
