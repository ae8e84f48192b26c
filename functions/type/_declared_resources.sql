-- The resource keys of a request whose type declares some: its own, and those made from the payload. One of them is null where a path finds nothing, or no
-- text, number or boolean.
-- The order of the result is part of stored window fingerprints, and depends on this query's plan: do not change its row estimates.
create or replace function pgqueue._declared_resources(p_declared text[], p_request pgqueue._request)
returns text[]
language sql
stable
parallel safe
as $$
select array(
	select unnest(p_request.resource_keys)
	union
	select d.prefix || case when d.path is null then '' when jsonb_typeof(v) not in ('null', 'object', 'array') then v #>> '{}' end
	from (select substring(k from '^[^{]*') as prefix, substring(k from '\{(.+)\}$')::jsonpath as path from unnest(p_declared) k) d
	left join lateral jsonb_path_query(p_request.payload, d.path, silent => true) v on true)
$$;
