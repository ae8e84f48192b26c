-- The histogram bucket of a duration. Bucket n represents 10^(n/24) microseconds, which is within 5% of every duration in it, and bucket 0
-- represents zero. A histogram is an array whose elements are 1000 * count + bucket.
create or replace function pgqueue._bucket(p_duration interval)
returns integer
language sql
immutable
parallel safe
as $$ select case when p_duration is not null then (24 * log(greatest(date_part('epoch', p_duration) * 1000000, 1)))::integer end $$;
