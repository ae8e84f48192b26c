-- Returns a request's resource keys together with those that its task type declares, in the order that schema versions up to 13 produced.
-- _matches_legacy_fingerprint needs that order. p_declared holds the task type's resource keys. If one ends with a JSON path in braces,
-- this function replaces the path with a value from the request's payload.
--
-- Do not change the query. The order of the result comes from the hash table that PostgreSQL builds for the UNION, and the size of that
-- table depends on the planner's row estimates. So even an equivalent query could return a different order.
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
	from (select substring(k from '^[^{]*') as prefix, substring(k from E'\\{(.+)\\}$')::jsonpath as path from unnest(p_declared) k) d
	left join lateral jsonb_path_query(p_request.payload, d.path, silent => true) v on true)
$$;
