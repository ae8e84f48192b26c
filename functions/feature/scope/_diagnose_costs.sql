-- Reports up to three resource keys that have oversized tasks (see _oversized_wait).
create or replace function pgqueue._diagnose_costs(p_namespace text, p_now timestamptz)
returns setof pgqueue.finding
language plpgsql
stable
as $$
declare
	v_keys constant text[] := pgqueue._oversized_keys(p_namespace, null, {{ template "reported keys" }});
	v_capacities pgqueue._key_capacity[];
begin
	if v_keys is null then
		return;
	end if;
	v_capacities := array(select r from pgqueue._resource_capacity(p_namespace, pgqueue._no_slot_requests(v_keys), p_now) r);
	return query
	select 'resource_keys', 'WARNING'::pgqueue.severity, p_namespace,
		format('Resource key %s blocks %s more than its whole rate of %s in %s. Task %s costs %s.', r.key,
			case o.tasks when 1 then '1 task that costs' when {{ template "max scanned" }} then o.tasks || ' tasks or more that cost'
				else o.tasks || ' tasks that cost' end,
			r.rate, pgqueue._format_duration(r.per), o.task_id, o.cost),
		format('To raise the limit: `%s`. Otherwise discard such tasks, or replace them by copies with lower resource_costs.',
			a.limits ->> 'statement'),
		jsonb_build_array(a.limits)
	from unnest(v_capacities) r
	cross join lateral pgqueue._count_oversized(p_namespace, r.key, r.rate) o
	cross join lateral pgqueue._action(p_namespace, 'set_limits',
		jsonb_build_object('resource_key', r.key, 'capacity', r.capacity, 'rate', o.cost, 'per', r.per)) a (limits)
	where o.tasks > 0
	order by r.key;
end
$$;
