-- Returns the first kind of key, such as 'active key', that a task took from its payload and that p_payload would change, or null if there
-- is none. p_request: the task, as _task_requests returns it. A key that the producer passed is taken not to depend on the payload.
create or replace function pgqueue._changed_key(p_request jsonb, p_type pgqueue.task_type, p_payload jsonb)
returns text
language plpgsql
stable
as $$
declare
	y alias for p_type;
	v_old constant jsonb := p_request -> 'payload';
begin
	if p_request ? 'unique' then
		return 'active key';
	end if;
	return (
		select min(c.kind)
		from (
			select s.kind
			from (values ('active key', case when p_request ? 'active_key' then y.active_selector end), ('window key', y.window_selector))
				s (kind, selector)
			where s.selector is not null and (pgqueue._declared_key(y.name, s.kind, s.selector, v_old, null)).key
				is distinct from (pgqueue._declared_key(y.name, s.kind, s.selector, p_payload, null)).key
			union all
			select s.kind
			from (values ('active key', case when p_request ? 'active_key' then y.active_key_template end),
				('window key', y.window_key_template)) s (kind, pattern)
			where s.pattern is not null and (pgqueue._template_key(y.name, s.kind, s.pattern, v_old, null)).key
				is distinct from (pgqueue._template_key(y.name, s.kind, s.pattern, p_payload, null)).key
			union all
			select t.kind
			from (
				values ('sequence key', y.sequence_key, p_request -> 'sequence_key'),
					('fairness key', y.fairness_key, p_request -> 'fairness_key')
				union all
				select 'resource keys', k, p_request -> 'resource_keys' from unnest(y.resource_keys) k
			) t (kind, pattern, stored)
			cross join lateral pgqueue._template_keys(t.pattern, v_old) o (keys)
			cross join lateral pgqueue._template_keys(t.pattern, p_payload) n (keys)
			where t.stored ?| o.keys and not (o.keys @> n.keys and n.keys @> o.keys)
			union all
			select 'resource costs'
			from jsonb_each(p_request -> 'resource_costs') s
			where s.value::integer = pgqueue._type_cost(y, s.key, v_old) and s.value::integer <> pgqueue._type_cost(y, s.key, p_payload)
		) c);
end
$$;
