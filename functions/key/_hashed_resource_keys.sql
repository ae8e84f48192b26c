-- A request's resource keys in the order that schemas up to 13 gave them if its type declared some, for _same_request. That order comes
-- from this query's hash table, whose size depends on the row estimates: do not change the query.
create or replace function pgqueue._hashed_resource_keys(p_declared text[], p_request pgqueue._request)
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
