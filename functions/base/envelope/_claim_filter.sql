-- Returns lease.claim_filter for these arguments of open_lease. Raises an error if p_codec_keys is invalid.
create or replace function pgqueue._claim_filter(p_task_names text[], p_codec_keys text[])
returns text[]
language plpgsql
immutable
as $$
begin
	if cardinality(p_codec_keys) not between 1 and 100 or array_ndims(p_codec_keys) > 1
			or exists (select from unnest(p_codec_keys) k where (k collate "C" ~ {{ template "key ID pattern" }}) is not true) then
		raise exception using errcode = '22023', message = 'codec_keys must have 1 to 100 IDs, each of 1 to 64 letters, digits, _, . or -';
	end if;
	return array(select unnest(coalesce(p_task_names, array[null])))
		|| array(select distinct pgqueue._key_capability(k) from unnest(p_codec_keys) k order by 1);
end
$$;
