-- Returns the first kind of key, such as 'active key', that a task took from its payload and that p_payload would change, or null if there
-- is none. p_request: the task, as _task_requests returns it. A key that the producer passed is taken not to depend on the payload.
-- A former template counts if it gives the task's active key, or if the declared one gives the task no window key.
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
			from (
				values ('active key', 'active_key', y.active_key_template, y.active_selector),
					('window key', 'window_key', y.window_key_template, y.window_selector)
			) s (kind, what, pattern, selector)
			cross join lateral pgqueue._key_sources(y, s.what) k
			cross join lateral pgqueue._payload_keys(k.template, k.selector, v_old) o (keys)
			where o.keys[1] is distinct from (pgqueue._payload_keys(k.template, k.selector, p_payload))[1] and case
				when s.what = 'active_key' then p_request ? s.what and (k.declared or p_request ->> s.what = any (o.keys))
				else k.declared or (pgqueue._payload_keys(s.pattern, s.selector, v_old))[1] is null end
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
			where t.stored ?| (o.keys || pgqueue._template_keys(t.pattern, v_old, true)) and not (o.keys @> n.keys and n.keys @> o.keys)
			union all
			select 'resource costs'
			from jsonb_each(p_request -> 'resource_costs') s
			where s.value::integer = pgqueue._type_cost(y, s.key, v_old) and s.value::integer <> pgqueue._type_cost(y, s.key, p_payload)
		) c);
end
$$;
