{{- /* Buckets per period. A start counts until its bucket has left the period, which wastes at most one bucket's share of the rate. */ -}}
{{- $buckets := 100 -}}
-- Returns the end of the time bucket of resource_start that p_time falls into. A bucket is 1% as long as the rate's period. The period is
-- converted to seconds, because the length of a day would depend on the session's time zone.
create or replace function pgqueue._rate_bucket(p_per interval, p_time timestamptz)
returns timestamptz
language sql
stable
parallel safe
as $$
select date_bin(date_part('epoch', p_per) * interval '1 second' / {{ $buckets }}, p_time, timestamptz 'epoch')
	+ date_part('epoch', p_per) * interval '1 second' / {{ $buckets }}
$$;
