-- Records in resource_charge what _record_starts has charged the starting tasks that have costs, so that report_usage can refund exactly
-- that, even if the key's limits change meanwhile. p_costs: see _save_capacities.
create or replace function pgqueue._record_charges(
	p_namespace text, p_tasks pgqueue.claimed_task[], p_capacities pgqueue._key_capacity[], p_costs jsonb, p_now timestamptz)
returns void
language plpgsql
volatile
as $$
declare
	v_lease_numbers constant jsonb := (select jsonb_object_agg(t.id, t.lease_number) from unnest(p_tasks) t);
	v_keys text[];
	v_ids uuid[];
	v_numbers integer[];
	v_costs integer[];
	v_buckets timestamptz[];
begin
	select array_agg(r.key), array_agg(i), array_agg((v_lease_numbers -> i::text)::integer),
		array_agg((p_costs -> i::text -> r.key)::integer), array_agg(pgqueue._rate_bucket(r.per, p_now))
	into v_keys, v_ids, v_numbers, v_costs, v_buckets
	from unnest(p_capacities) r
	cross join lateral unnest(r.requesters) i
	where r.per is not null and p_costs -> i::text ? r.key;
	if v_keys is null then
		return;
	end if;
	insert into pgqueue.resource_charge (namespace, key, task_id, lease_number, total, buckets, amounts)
	select p_namespace, n.key, n.id, n.number, n.cost, array[n.bucket], array[n.cost]
	from unnest(v_keys, v_ids, v_numbers, v_costs, v_buckets) n (key, id, number, cost, bucket)
	on conflict on constraint resource_charge_pkey do update
	set lease_number = excluded.lease_number, total = excluded.total, buckets = excluded.buckets, amounts = excluded.amounts;
end
$$;
