-- The resource keys of a request whose type declares some: its own, and those made from the payload. One of them is null where a path finds nothing, or no
-- text, number or boolean.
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
	left join lateral jsonb_array_elements(jsonb_path_query_array(p_request.payload, d.path, silent => true)) v on true)
$$;
