{{- /* Openings are rounded up to this fraction of the period, which S14 leaves room for, so that one step serves many tasks. */ -}}
{{- $steps := 50 -}}
{{- /* The most that rounding delays a task, and the pause while there seems to be nothing to wake. */ -}}
{{- $maxStep := "interval '0.1 seconds'" -}}
-- Returns when the passing of time next gives a resource key more free capacity, or null if only an outcome can.
--
-- p_woke: whether the sweep has found a task to wake. If not, and most of the rate is unused, it returns less often.
create or replace function pgqueue._next_opening(p_capacity pgqueue._key_capacity, p_woke boolean, p_now timestamptz)
returns timestamptz
language plpgsql
stable
parallel safe
as $$
declare
	r alias for p_capacity;
	v_step interval;
	v_at timestamptz;
begin
	if r.per is null or r.closed_until > p_now then
		return r.opens_at;
	end if;
	v_step := greatest(least(r.per / {{ $steps }}, {{ $maxStep }}), interval '1 ms');
	v_at := greatest(coalesce(r.opens_at, r.grows_at), p_now + case when r.opens_at is null and 2 * r.budget > r.rate and not p_woke
		then {{ $maxStep }} else interval '1 microsecond' end);
	return date_bin(v_step, v_at - interval '1 microsecond', timestamptz 'epoch') + v_step;
end
$$;
