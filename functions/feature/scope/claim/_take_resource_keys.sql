-- Locks the rows in resource_key for the keys of p_requests, and inserts the missing rows. It skips keys that another transaction has
-- locked. It also chooses consecutive fencing tokens for p_tasks tasks. The tokens start above both the current time in microseconds and
-- the tokens stored in the locked rows, so that they exceed the tokens of earlier tasks with these keys. _serve_keys raises them further if
-- a key has a higher token in resource_state.
--
-- taken: the requests whose keys were locked or inserted. fence: the last task's token.
create or replace function pgqueue._take_resource_keys(
	p_namespace text, p_requests pgqueue._slot_request[], p_tasks integer, p_now timestamptz,
	out taken pgqueue._slot_request[], out fence bigint)
returns record
language plpgsql
volatile
as $$
declare
	v_missing pgqueue._slot_request[];
	v_stalled boolean;
begin
	select coalesce(array_agg(a) filter (where l.fence is not null), '{}'), array_agg(a) filter (where l.fence is null),
		greatest(max(l.fence), (extract(epoch from p_now) * 1000000)::bigint) + p_tasks
	into taken, v_missing, fence
	from unnest(p_requests) a
	left join lateral (
		select k.fence from pgqueue.resource_key k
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
			taken := taken || pgqueue._add_resource_keys(p_namespace, v_missing, fence, case when v_stalled then '1ms' else '50ms' end);
		end if;
	end if;
end
$$;
