{{- /* Whether the namespace p_namespace has a rule that applies to any task. _claim reads this into c.screened. */ -}}
{{- define "claims are screened" }}exists (select from pgqueue.pause p where p.namespace = p_namespace){{ end -}}
{{- /* The argument is the name of the result of _claim_queue. c is the claim. */ -}}
{{- define "guard of _on_claimed" }}{{ . }}.promoted or c.screened or {{ . }}.suspects or {{ . }}.deferred is not null{{ end -}}

-- Called when a claim has picked tasks of p_queue, which are in the claim's field "tasks". A subscriber that refuses some of them unclaims
-- them (see _unclaim_some) and removes them from that field. p_found: the result of _claim_queue. p_round: see _screen_claim.
create or replace function pgqueue._on_claimed(
	p_claim pgqueue._claiming, p_queue text, p_found pgqueue._claimed, p_round integer)
returns pgqueue._claiming
language plpgsql
volatile
as $$
declare
	c alias for p_claim;
	v_woken text[];
begin
	if p_found.promoted then -- fairness: the round robin has locked tasks that it did not claim
		c.notify := c.notify || array(select q from pgqueue._queues_to_notify(c.namespace, p_queue, c.now, c.now) q);
	end if;
	if c.screened and cardinality(c.tasks) > 0 then
		select h.tasks, h.woken into c.tasks, v_woken from pgqueue._unclaim_paused(c.namespace, c.tasks) h;
		c.notify := c.notify || v_woken;
		c.unblocked := v_woken is not null;
	end if;
	if p_found.suspects then
		select i.tasks, i.floor into c.tasks, c.suspect_floor from pgqueue._isolate_suspects(c.namespace, c.lease_id, c.tasks) i;
		if c.together then
			c := pgqueue._separate_suspects(c, p_queue);
		end if;
	end if;
	if cardinality(c.tasks) < cardinality(p_found.tasks) and p_found.candidates is not null then
		p_found.candidates := array(
			select t from unnest(p_found.candidates) t where (t.id in (select k.id from unnest(c.tasks) k)) is true);
	end if;
	if cardinality(p_found.candidates) > 0 then -- scope: last, because it takes slots for the tasks that it starts
		c := pgqueue._admit(c, p_queue, p_found.candidates, p_round);
	end if;
	return c;
end
$$;
