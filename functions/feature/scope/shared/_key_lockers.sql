-- Returns a JSON object that maps each key of p_requests that another transaction has locked to that transaction. It keeps no lock.
create or replace function pgqueue._key_lockers(p_namespace text, p_requests pgqueue._slot_request[])
returns jsonb
language plpgsql
volatile
as $$
declare
	v_lockers jsonb;
begin
	select coalesce(jsonb_object_agg(a.key, f.locker), '{}') into v_lockers
	from unnest(p_requests) a
	cross join lateral (
		select k.ctid as row_id, k.xmax::text::bigint as locker from pgqueue.resource_key k
		where k.namespace = p_namespace and k.key = a.key
		limit 1
	) f
	left join lateral (
		select true as free from pgqueue.resource_key k
		where k.namespace = p_namespace and k.ctid = f.row_id and pgqueue._lockable(k.xmin, k.xmax, k.tableoid, k.ctid)
		limit 1
		for no key update skip locked
	) l on true
	where l.free is null;
	raise no_data_found; -- rolls back this block, which releases the locks
exception when no_data_found then
	return v_lockers;
end
$$;
