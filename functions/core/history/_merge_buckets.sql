-- Merges the elements of a histogram that have the same bucket, by adding their counts. An element is 1000 * count + bucket (see _bucket).
create or replace function pgqueue._merge_buckets(p_elements bigint[])
returns bigint[]
language plpgsql
immutable strict
parallel safe
as $$
begin
	return array(select sum(e / 1000)::bigint * 1000 + e % 1000 from unnest(p_elements) e group by e % 1000 order by e % 1000);
end
$$;
