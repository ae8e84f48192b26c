-- Returns when a running task can be reclaimed unless its worker sends another heartbeat: when the worker's lease expires, or later if the
-- task has a longer "lease" in its policy, which also counts from the last heartbeat. Returns null if p_expires_at is null.
create or replace function pgqueue._reclaimable_at(p_expires_at timestamptz, p_renewed_at timestamptz, p_policy jsonb)
returns timestamptz
language sql
immutable
parallel safe
as $$
select case when p_expires_at is not null then
	greatest(p_expires_at, pgqueue._add_delay(p_renewed_at, (p_policy ->> 'lease')::bigint * interval '1 millisecond')) end
$$;
