-- Returns what a task with p_payload costs for p_key according to its type's costs, or null if they do not cover the key. The entry for the
-- key itself applies, or else that for the template in the type's resource_keys that yields it, or else that for its class. A path's
-- result is rounded up. If that is no valid cost, the function returns -1.
create or replace function pgqueue._type_cost(p_type pgqueue.task_type, p_key text, p_payload jsonb)
returns integer
language plpgsql
immutable
parallel safe
as $$
declare
	y alias for p_type;
	v_cost jsonb := y.resource_costs -> p_key;
begin
	if v_cost is null and y.resource_costs is not null then
		select y.resource_costs -> t.pattern into v_cost
		from unnest(y.resource_keys) with ordinality t (pattern, ordinal)
		where y.resource_costs ? t.pattern
			and (p_key = any (pgqueue._template_keys(t.pattern, p_payload))
				or p_key = any (pgqueue._template_keys(t.pattern, p_payload, true)))
		order by t.ordinal
		limit 1;
		v_cost := coalesce(v_cost, y.resource_costs -> pgqueue._key_class(p_key));
	end if;
	if jsonb_typeof(v_cost) = 'string' then
		v_cost := jsonb_path_query_array(coalesce(p_payload, 'null'), left(right(v_cost #>> '{}', -1), -1)::jsonpath, silent => true);
		if jsonb_array_length(v_cost) <> 1 or not v_cost @? 'strict $[0] ? (@ >= 0 && @ <= {{ template "max rate" }})' then
			return -1;
		end if;
		v_cost := v_cost -> 0;
	end if;
	return ceil(v_cost::numeric)::integer;
end
$$;
