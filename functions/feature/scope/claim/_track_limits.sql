{{- /* recent_starts covers about this many seconds, which span two searches of the sweep. */ -}}
{{- $decay := 2 -}}
{{- /* The two signs that workers hold a key's tasks back, and not its limit. Claims have left it free capacity, where the argument is the
key's state. Or no claim comes for the woken task that is the argument, so that none can record that; see _mark_unvisited_keys. */ -}}
{{- define "is below its limit" }}{{ . }}.below_limit_since <= p_now - {{ template "time below limit" }}{{ end -}}
{{- define "is unclaimed" }}{{ . }}.claimable and {{ . }}.requeued_at <= p_now - {{ template "wake grace" }}{{ end -}}
{{- /* Whether the key has been below its limit for two searches of the sweep. Until then, the claims of its running tasks may have
been too early to wake the next ones (_successors), so their outcomes do it. */ -}}
{{- define "is long below its limit" }}({{ template "is below its limit" . }} - interval '2 seconds'){{ end -}}
{{- /* Whether the key that is the argument has wait lists, and a free slot beside the tasks that the claim starts. */ -}}
{{- define "has slots to pass on" }}(cardinality({{ . }}.wait_lists) > 0 and {{ . }}.free > cardinality({{ . }}.requesters)){{ end -}}
-- Returns p_capacities with below_limit_since and recent_starts as they are after a claim. The claim has reached a key's limit if one more
-- task, as expensive as any that it has picked, would not fit beside those that start and the key's reservation. p_costs: see
-- _save_capacities.
-- below_limit: whether one of the keys is below its limit.
create or replace function pgqueue._track_limits(
	p_capacities pgqueue._key_capacity[], p_costs jsonb, p_now timestamptz, out capacities pgqueue._key_capacity[], out below_limit boolean)
returns record
language plpgsql
stable
parallel safe
as $$
declare
	r pgqueue._key_capacity;
	v_reserved boolean;
	v_reached boolean;
begin
	foreach r in array p_capacities loop
		v_reserved := r.first_id is not null and r.first_id <> all (r.requesters);
		v_reached := r.free <= cardinality(r.requesters) + v_reserved::integer;
		if not v_reached and r.budget is not null and (p_costs is not null or v_reserved) then
			v_reached := r.budget < case when v_reserved then r.first_cost else 0 end
				+ (select coalesce(sum(pgqueue._cost(p_costs -> i::text, r.key)), 0) from unnest(r.requesters) i)
				+ (select coalesce(max(pgqueue._cost(c.value, r.key)), 1) from jsonb_each(p_costs) c);
		end if;
		-- The fencing token is the time of the key's previous claim, in microseconds. The bounds 0.01 and 60 prevent an underflow.
		r.recent_starts := cardinality(r.requesters) + case when r.below_limit_since is null or r.recent_starts < 0.01 then 0
			else r.recent_starts * exp(-least(greatest(date_part('epoch', p_now) - r.fence / 1e6, 0), 60) / {{ $decay }}) end;
		r.below_limit_since := case when not v_reached then least(r.below_limit_since, p_now) end;
		capacities := array_append(capacities, r);
		below_limit := below_limit or {{ template "is below its limit" "r" }};
	end loop;
end
$$;
