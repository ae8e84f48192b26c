-- Returns the templates from which a type's stored keys may come: the declared one first, and then the former ones (see _former_keys).
-- p_what: 'active_key' or 'window_key'.
create or replace function pgqueue._key_templates(p_type pgqueue.task_type, p_what text)
returns text[]
language plpgsql
immutable
parallel safe
as $$
declare
	v_templates text[] := array[case when p_what = 'active_key' then p_type.active_key_template else p_type.window_key_template end];
begin
	for i in 0 .. coalesce(jsonb_array_length(p_type.former_keys -> p_what) - 1, -1) loop
		v_templates := v_templates || (p_type.former_keys -> p_what -> i ->> 'template');
	end loop;
	return array_remove(v_templates, null);
end
$$;
