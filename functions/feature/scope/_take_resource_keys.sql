-- Locks the rows in resource_key for the keys of p_requests, and inserts the missing rows. It skips keys that another transaction has
-- locked. It also chooses consecutive fencing tokens for the claimed tasks. The tokens start above both the current time in microseconds
-- and the tokens stored in the locked rows, so that they exceed the tokens of earlier tasks with these keys. _admit raises them further if
-- a key has a higher token in resource_state.
--
-- p_tasks: the number of claimed tasks.
-- taken: the requests whose keys were locked or inserted.
-- fence: the last task's token.
create or replace function pgqueue._take_resource_keys(
	p_namespace text, p_requests pgqueue._asking[], p_tasks integer, p_now timestamptz, out taken pgqueue._asking[], out fence bigint)
returns record
language plpgsql
volatile
as $$
declare
	v_new pgqueue._asking[];
begin
	select coalesce(array_agg(a) filter (where l.fence is not null), '{}'), array_agg(a) filter (where k.found is null),
		greatest(max(l.fence), (extract(epoch from p_now) * 1000000)::bigint) + p_tasks
	into taken, v_new, fence
	from unnest(p_requests) a
	left join lateral (select true as found from pgqueue.resource_key o where o.namespace = p_namespace and o.key = a.key limit 1) k on true
	left join lateral (
		select o.fence
		from pgqueue.resource_key o
		where o.namespace = p_namespace and o.key = a.key and k.found and pgqueue._lockable(o.xmin, o.xmax, o.tableoid, o.ctid)
		limit 1
		for no key update skip locked
	) l on true;
	if v_new is not null then
		taken := taken || pgqueue._add_resource_keys(p_namespace, v_new, fence);
	end if;
end
$$;
