-- Locks the rows in resource_key for the keys of p_requests, and inserts the missing rows with the fencing token p_fence. It skips keys
-- that another transaction has locked.
--
-- taken: the requests whose keys were locked or inserted. added: the keys that were inserted.
create or replace function pgqueue._take_resource_keys(
	p_namespace text, p_requests pgqueue._slot_request[], p_fence bigint, out taken pgqueue._slot_request[], out added text[])
returns record
language plpgsql
volatile
as $$
declare
	v_missing pgqueue._slot_request[];
	v_stalled boolean;
begin
	select coalesce(array_agg(a) filter (where l.locked), '{}'), array_agg(a) filter (where l.locked is null) into taken, v_missing
	from unnest(p_requests) a
	left join lateral (
		select true as locked from pgqueue.resource_key k
		where k.namespace = p_namespace and k.key = a.key and pgqueue._lockable(k.xmin, k.xmax, k.tableoid, k.ctid)
		limit 1
		for no key update skip locked
	) l on true;
	if v_missing is not null then
		select array_agg(a),
			bool_or((select true from pgqueue.resource_stall s where s.namespace = p_namespace and s.key = a.key limit 1))
		into v_missing, v_stalled
		from unnest(v_missing) a
		where (select true from pgqueue.resource_key k where k.namespace = p_namespace and k.key = a.key limit 1) is null;
		if v_missing is not null then
			select taken || array_agg(a), array_agg(a.key) into taken, added
			from unnest(pgqueue._add_resource_keys(p_namespace, v_missing, p_fence,
				case when v_stalled then {{ template "no wait" }} else {{ template "key wait" }} end)) a;
		end if;
	end if;
end
$$;
