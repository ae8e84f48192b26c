-- Returns an element of finding.actions, whose comment lists the actions and the members of p_scope. Its member "statement" is derived from
-- the others, so a remedy that quotes it has the same scope as the CLI's command and the web UI's button.
create or replace function pgqueue._action(p_namespace text, p_action text, p_scope jsonb default '{}')
returns jsonb
language plpgsql
stable
parallel safe
as $$
declare
	v_scope constant jsonb := jsonb_strip_nulls(p_scope);
	v_namespace constant text := 'namespace => ' || quote_literal(p_namespace);
	v_statement text;
begin
	v_statement := case
		when p_action = 'edit' then null -- only the operator knows the right payload
		when p_action = 'show' then 'pgqueue task ' || (v_scope ->> 'task_id')
		when v_scope ? 'task_id' then format('select pgqueue.%s(%L, %L%s)', p_action, v_scope ->> 'task_id', p_namespace,
			(select string_agg(', ' || o.name || ' => true', '' order by o.ordinal)
			from jsonb_array_elements_text(v_scope -> 'options') with ordinality o (name, ordinal)))
		when v_scope ? 'statuses' then pgqueue._search_statement(p_namespace, p_action, v_scope)
		when v_scope ? 'queue' then format('select pgqueue.%s_queue(%L, %s)', p_action, v_scope ->> 'queue', v_namespace)
		when v_scope ? 'fairness_key' then
			format('select pgqueue.%s_tasks(fairness_key => %L, %s)', p_action, v_scope ->> 'fairness_key', v_namespace)
		when v_scope ? 'task_names' then 'select ' || (
			select string_agg(format('pgqueue.%s_tasks(task_name => %L, %s)', p_action, n.name, v_namespace), ', ' order by n.ordinal)
			from jsonb_array_elements_text(v_scope -> 'task_names') with ordinality n (name, ordinal))
		when p_action = 'open_key' then
			format('select pgqueue.close_scope(%L, delay => ''0'', %s)', v_scope ->> 'resource_key', v_namespace)
		when p_action = 'set_limits' then format('select pgqueue.declare_scope(%s)', concat_ws(', ',
			quote_literal(v_scope ->> 'resource_key'), 'capacity => ' || (v_scope ->> 'capacity'), 'rate => ' || (v_scope ->> 'rate'),
			'per => ' || quote_literal(v_scope ->> 'per'), v_namespace))
		when p_action = 'end_schedule' then format('select pgqueue.end_schedule(%L, %L)', v_scope ->> 'schedule', p_namespace)
		when p_action = 'list_halts' then format('select * from pgqueue.list_halted_sequences(max_sequences => 10000, %s)', v_namespace)
		when p_action = 'reap' then format('select pgqueue.reap_lost(%s)', v_namespace)
		when p_action = 'prune' then format('call pgqueue.maintain_all(%s)', v_namespace)
	end;
	return v_scope || jsonb_strip_nulls(jsonb_build_object('action', p_action, 'statement', v_statement));
end
$$;
