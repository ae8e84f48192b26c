-- Returns the error receipt for a type with a setting that reads the payload, which a codec prevents, or null if it has none.
create or replace function pgqueue._encoded_type_error(p_type pgqueue.task_type)
returns pgqueue.receipt
language plpgsql
stable
as $$
declare
	y alias for p_type;
	v_setting constant text := case
		when y.active_selector::text <> '$' then 'active_key_selector'
		when y.window_selector is not null then 'window_key_selector'
		when y.active_key_template is not null then 'active_key_template'
		when y.window_key_template is not null then 'window_key_template'
		when y.sequence_key like '%{%' then 'sequence_key'
		when y.fairness_key like '%{%' then 'fairness_key'
		when array_to_string(y.resource_keys, '') like '%{%' then 'resource_keys'
		when y.resource_costs @? '$.* ? (@.type() == "string")' then 'resource_costs'
	end;
begin
	if v_setting is null then
		return null;
	end if;
	return pgqueue._error_receipt('PQ005',
		format('key_selector_failed: %s of task %s reads the payload, which a codec hides from the database: '
			'declare the type without it, and compute the value in the producer', v_setting, to_jsonb(y.name)),
		jsonb_build_object('what', regexp_replace(v_setting, '_selector|_template', '')));
end
$$;
