-- For each of p_keys that has free slots, unblocks the first tasks that wait for it. If p_exhaustive is true, it searches all of the key's
-- waiting tasks. Otherwise it skips dead index entries by starting at the key's floors, which are due times that claims have saved as
-- starting points for this search (see _move_floors).
-- woken: the queues to notify. any_free: whether a key had free slots. opens_at: the earliest time at which one of the keys stops being
-- blocked by its rate limit or by close_scope.
create or replace function pgqueue._wake_free_keys(
	p_namespace text, p_keys text[], p_exhaustive boolean, p_now timestamptz,
	out woken text[], out any_free boolean, out opens_at timestamptz)
returns record
language plpgsql
volatile
as $$
declare
	v_free text[];
	v_slots integer[];
begin
	select array_agg(r.key) filter (where r.free > 0), array_agg(r.free) filter (where r.free > 0), min(r.opens_at)
	into v_free, v_slots, opens_at
	from pgqueue._resource_capacity(p_namespace, pgqueue._no_slot_requests(p_keys), p_now) r;
	woken := array(select distinct q from pgqueue._wake(p_namespace, v_free, v_slots, p_exhaustive => p_exhaustive) q);
	any_free := v_free is not null;
end
$$;
