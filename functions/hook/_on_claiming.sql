-- Called when a claim has read its lease, before it looks for tasks. A subscriber can narrow the claim's task types, or end the claim by
-- raising its stop_at. p_batch_of, p_batch_wait: those arguments of claim.
create or replace function pgqueue._on_claiming(p_claim pgqueue._claiming, p_batch_of text, p_batch_wait interval)
returns pgqueue._claiming
language plpgsql
volatile
as $$
declare
	c alias for p_claim;
begin
	if c.suspects is not null then
		c.suspect_floor := pgqueue._lease_suspect_floor(c.namespace, c.lease_id, c.suspects);
	end if;
	if num_nonnulls(c.batch_names, p_batch_of, p_batch_wait) > 0 then
		c := pgqueue._plan_batch_claim(c, p_batch_of, p_batch_wait);
	end if;
	return c;
end
$$;
