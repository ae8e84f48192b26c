-- Returns the hash that _spelling_for_retry gives each of the tasks, whose columns are in the parallel arrays. That function reads the
-- payload, so this one calls it only for a key that can have another spelling.
create or replace function pgqueue._hashes_for_retry(p_namespace text, p_ids uuid[], p_names text[], p_keys text[], p_hashes uuid[])
returns uuid[]
language plpgsql
stable
as $$
declare
	v_name text;
	v_escapes jsonb := '{}'::jsonb; -- by type
	v_selecting text[];
	y pgqueue.task_type;
begin
	for v_name in select distinct unnest(p_names) loop
		select t.* into y from pgqueue.task_type t where t.namespace = p_namespace and t.name = v_name;
		if y.active_selector is not null then
			v_selecting := v_selecting || v_name;
		end if;
		if pgqueue._key_templates(y, 'active_key') <> '{}' then
			v_escapes := v_escapes || jsonb_build_object(v_name, pgqueue._template_escapes(pgqueue._key_templates(y, 'active_key')));
		end if;
	end loop;
	return array(
		select case when t.name = any (v_selecting) and (t.key like '%.%0' or v_escapes ? t.name)
				or pgqueue._may_have_escapes(v_escapes -> t.name, t.key)
			then (pgqueue._spelling_for_retry(p_namespace, t.id, t.name, t.key, t.hash)).hash else t.hash end
		from unnest(p_ids, p_names, p_keys, p_hashes) with ordinality t (id, name, key, hash, ordinal)
		order by t.ordinal);
end
$$;
