-- For _matches_legacy_fingerprint: returns a request's resource keys merged with the keys that its type's templates (p_declared) yield, in
-- the order that schema versions up to 13 produced.
-- Do not change the query: the order comes from the hash table of its UNION, whose size depends on the row estimates.
create or replace function pgqueue._legacy_resource_key_order(p_declared text[], p_request pgqueue._request)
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
