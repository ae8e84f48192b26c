-- Returns the key that a template, or else a selector, takes from p_payload, followed by its plain spelling if it has one. The
-- first element is null if it takes none.
create or replace function pgqueue._payload_keys(p_template text, p_selector jsonpath, p_payload jsonb)
returns text[]
language sql
stable
as $$
select case when p_template is not null then (
		select array[k.key, k.plain] from pgqueue._template_key('', '', p_template, p_payload, null) k where k.key is not null)
	when p_selector is not null then (
		select array[k.key] || array_remove(array[k.plain], null) from pgqueue._declared_key('', '', p_selector, p_payload, null) k) end
$$;
