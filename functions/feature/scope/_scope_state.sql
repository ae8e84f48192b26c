-- Builds the result row of explain_scope and list_scopes for p_key, which is a resource key or a class of keys such as tenant:*.
create or replace function pgqueue._scope_state(p_namespace text, p_key text, p_now timestamptz)
returns setof pgqueue.scope_state
language sql
stable
as $$
select p_key, r.capacity, r.rate, r.per,
	case when p_key not like '%:*' then cardinality(r.holders) end,
	pgqueue._count_waiting(p_namespace, p_key),
	r.opens_at,
	pgqueue._running_json(p_namespace, r.holders),
	case when r.closed_until > p_now then r.closed_until end
from pgqueue._resource_capacity(p_namespace, array[row(p_key, /* tasks */ '{}')::pgqueue._slot_request], p_now) r
$$;
