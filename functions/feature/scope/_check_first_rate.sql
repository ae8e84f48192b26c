-- Called before a resource key or class without a capacity gets its first rate, which raises its default capacity from 1 to the maximum
-- (see _read_capacities). Raises an error if pending tasks rely on the default of 1. No index finds tasks by resource key, so
-- this reads every pending task, once in the life of a key.
create or replace function pgqueue._check_first_rate(p_namespace text, p_key text)
returns void
language plpgsql
stable
{{ template "indexed profile" }}
as $$
declare
	v_inherited constant text[] := array[nullif(pgqueue._key_class(p_key), p_key), '*'];
	v_prefix constant text := substring(p_key from E'^([^:]*:)\\*$');
begin
	perform from unnest(v_inherited) n (key)
	cross join lateral (select o.capacity, o.rate from pgqueue.scope o where o.namespace = p_namespace and o.key = n.key offset 0) s
	where num_nonnulls(s.capacity, s.rate) > 0;
	if found then
		return;
	end if;
	-- No key has a control character.
	perform from pgqueue.task_live o
	where o.namespace = p_namespace and o.status in ('READY', 'RUNNING')
		and (p_key = any (o.resource_keys) or strpos(E'\n' || array_to_string(o.resource_keys, E'\n'), E'\n' || v_prefix) > 0)
	limit 1;
	if found then
		raise exception using errcode = 'PQ009', message = format(
			'a rate without a capacity would let {{ template "max capacity" }} tasks with the resource key %s run at once, and pending '
			'tasks have that key. Set a capacity too: 1 to run them one at a time, or up to {{ template "max capacity" }}',
			to_jsonb(p_key));
	end if;
end
$$;
