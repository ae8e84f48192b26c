-- Returns the number of the histogram bucket for a duration. Bucket n represents 10^(n/24) microseconds, which is within 5% of every
-- duration in that bucket. Bucket 0 represents zero. A histogram is an array in which each element encodes a bucket's number and its count
-- as 1000 * count + number.
create or replace function pgqueue._bucket(p_duration interval)
returns integer
language sql
immutable
parallel safe
as $$ select case when p_duration is not null then (24 * log(greatest(date_part('epoch', p_duration) * 1000000, 1)))::integer end $$;
