-- Returns the costs that a copy inherits from a task with p_costs and p_payload, in the format of a type's costs, or null for none. Those
-- that came from the type are left out, so that the copy derives its own. The cost of a key that came from a template is also listed under
-- that template, because the copy's payload may yield another key.
create or replace function pgqueue._copied_costs(p_costs jsonb, p_payload jsonb, p_type pgqueue.task_type)
returns jsonb
language plpgsql
immutable
as $$
begin
	return (
		select jsonb_object_agg(n.name, c.value order by c.value)
		from jsonb_each(p_costs) c
		cross join lateral (
			select c.key
			union all
			select t from unnest(p_type.resource_keys) t
			where c.key = any (pgqueue._template_keys(t, p_payload) || pgqueue._template_keys(t, p_payload, true))
		) n (name)
		where c.value::integer is distinct from pgqueue._type_cost(p_type, c.key, p_payload));
end
$$;
