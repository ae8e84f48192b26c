-- Deletes the rows of resource_charge whose tasks no longer hold the keys p_capacities, which the caller has locked.
create or replace function pgqueue._delete_charges(p_namespace text, p_capacities pgqueue._key_capacity[])
returns void
language plpgsql
volatile
as $$
begin
	delete from pgqueue.resource_charge c
	where c.namespace = p_namespace and c.ctid = any (array(
		select k.row_id
		from unnest(p_capacities) r
		cross join lateral unnest(r.ended) e (id)
		cross join lateral (
			select o.ctid as row_id from pgqueue.resource_charge o where o.namespace = p_namespace and o.key = r.key and o.task_id = e.id
			limit 1
		) k
		where r.per is not null));
end
$$;
